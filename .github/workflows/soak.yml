# The long tests that block no release, once a week.
name: soak

on:
  schedule:
    - cron: "17 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    uses: ./.github/workflows/lab.yml
    with:
      arguments: soak
