# The packages of a tag, with their checksums, as an artifact of the run. It publishes nothing.
name: packages

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container: debian:12
    steps:
      # Without git, the packages would not have the commit's date.
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates git make python3-venv
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Compare the tag with the version
        run: |
          grep -qxF "version = \"${GITHUB_REF_NAME#v}\"" pyproject.toml || {
            echo "The tag $GITHUB_REF_NAME is not the version in pyproject.toml." >&2
            exit 1
          }
      - run: make packages cockpit
      - name: Check and gather the checksums
        working-directory: dist
        run: |
          sha256sum --check -- *.sha256
          sha256sum -- *.deb *.rpm > SHA256SUMS
      - uses: actions/upload-artifact@v7
        with:
          name: muster-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
