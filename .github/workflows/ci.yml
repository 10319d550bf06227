# The tests of each change.  CONTRIBUTING.md describes the workflows.
name: CI

on:
  push:
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    timeout-minutes: 240
    runs-on: ubuntu-24.04
    container:
      # Debian 12 with git and Node.  The tests make namespaces, mounts and loop devices.
      image: node:26-bookworm
      options: --privileged --init --volume /dev:/dev --volume /var/tmp
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build the last release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: "25"
      - uses: astral-sh/setup-uv@v7
      - run: uv python install 3.15
        env:
          # The user of the tests must reach the interpreter.
          UV_PYTHON_INSTALL_DIR: /opt/python
          UV_PYTHON_BIN_DIR: /usr/local/bin
      - run: .ci/prepare
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs
          path: |
            /var/tmp/pg_quorum-test/logs
            /var/tmp/pg_quorum-test/run/*/log
