# The Debian packages on each version of PostgreSQL.  CONTRIBUTING.md describes the workflows.
name: Matrix

on:
  schedule:
    - cron: "17 1 * * 3"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  packages:
    strategy:
      fail-fast: false
      matrix:
        row: [bookworm/15, trixie/17/15, sid/18/15, experimental/19/18]
    timeout-minutes: 240
    runs-on: ubuntu-24.04
    container:
      # Debian 12 with git and Node.  The tests make namespaces, mounts and loop devices.
      image: node:26-bookworm
      options: --privileged --init --volume /dev:/dev --volume /var/tmp
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build the earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/prepare
      - run: scripts/test-matrix ${{ matrix.row }}
