name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:  # runs every test

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        job: >-
          ${{ fromJSON(github.event_name == 'workflow_dispatch'
          && '["full-1", "full-2", "full-3", "full-4", "full-5", "full-6", "full-7", "full-8", "full-ray"]'
          || '["readme", "lint", "slow-1", "slow-2", "slow-3", "slow-4", "slow-5", "wheel-3.14", "git-3.15", "long-1", "long-2", "long-3", "long-4"]') }}
    container:
      image: debian:13  # .ci/run installs Debian's packages, as root
      # --init reaps the nodes that tests kill, and some tests need ::1. The rest is for Ray's tests, which create namespaces (SYS_ADMIN),
      # set up interfaces there (NET_ADMIN) and mount /proc (which Docker's AppArmor profile denies).
      options: >-
        --init --sysctl net.ipv6.conf.all.disable_ipv6=0
        --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined --shm-size 2g
    steps:
      - name: Install what the checkout needs
        run: apt-get update -qq && apt-get install -qq -y ca-certificates git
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
          .ci/run ${{ matrix.job }}
