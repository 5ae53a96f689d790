# Everything that needs neither root nor apt, as an ordinary user.
name: checks

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: checks-${{ github.ref }}
  cancel-in-progress: true

jobs:
  rootless:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:12
      options: --init
    steps:
      # Without git, the checkout would be an archive.
      - run: apt-get update && apt-get install --yes --no-install-recommends ca-certificates git make python3-venv
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # tests run released commits
          persist-credentials: false
      - run: useradd --create-home tester && chown -R tester .
      - run: runuser -u tester -- make test-rootless
