# No forge has run this workflow yet. It was checked with actionlint.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests compare with the commits of earlier releases
      - uses: actions/setup-go@v5
        with:
          go-version-file: go.mod
      - run: make check

  full:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: golang:1.27-bookworm # .ci/run installs packages of Debian
      options: --privileged --init # the lab makes namespaces, mounts and loop devices
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - name: Install the linters of Python
        run: |
          apt-get update -qq
          apt-get install -y -qq pipx
          for tool in "ruff==$(sed -n 's/^RUFF_VERSION := //p' Makefile)" "mypy==$(sed -n 's/^MYPY_VERSION := //p' Makefile)"; do
            PIPX_BIN_DIR=/usr/local/bin pipx install "$tool"
          done
      - run: .ci/run
