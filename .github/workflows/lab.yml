# .ci/run with real nodes: every test that is not long, or on request the release gate.
name: lab

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
    inputs:
      gate:
        description: Run the whole release gate
        type: boolean

permissions:
  contents: read

concurrency:
  group: lab-${{ github.ref }}-${{ inputs.gate }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  lab:
    runs-on: ubuntu-24.04
    # The lab builds its image from the host's apt sources, which must be Debian's. It needs
    # namespaces, cgroups and loop devices, and its overlays cannot lie on the container's own.
    container:
      image: debian:12
      options: --init --privileged --cgroupns=host
      volumes:
        - /dev:/dev
        - /sys/fs/cgroup:/sys/fs/cgroup
        - /var/cache/muster-lab
        - /var/lib/muster-lab
        - /tmp
    steps:
      # Without git, the checkout would be an archive.
      - run: apt-get update && apt-get install --yes --no-install-recommends bzip2 ca-certificates curl git make procps python3-venv
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests run released commits
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run the tests
        timeout-minutes: 340 # a job ends after six hours, and the logs must be saved before that
        run: .ci/run ${{ inputs.gate && 'release-check' || '' }}
      - if: always()
        uses: actions/upload-artifact@v7
        with:
          name: logs
          if-no-files-found: ignore
          path: |
            build/ci
            build/lab-logs
