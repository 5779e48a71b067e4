name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    container:
      image: debian:12  # .ci/run installs Debian's packages, as root
      options: --init  # reaps the nodes that tests kill
    steps:
      - name: Install what the checkout needs
        run: apt-get update -qq && apt-get install -qq -y ca-certificates git python3 python3-venv
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0  # tests run the code of earlier releases
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - name: Run .ci/run
        run: |
          git config --global --add safe.directory '*'  # the runner's user owns the checkout
          .ci/run
