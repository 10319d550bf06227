# Long campaigns with new seeds.  CONTRIBUTING.md describes the workflows.
name: Soak

on:
  schedule:
    - cron: "17 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  soak:
    strategy:
      fail-fast: false
      matrix:
        # All of scripts/soak but two: "kubernetes" needs micromamba, and a round of "tap" may
        # take longer than a job can run.
        campaigns:
          - simulate sim interleave fuzz
          - data cassert races
          - faults members hosts serving operator
          - mounts containers
          - libraries polls crowd silence
          - year
          - power cuts volumes pods command
          - prefixes access isolation releases
          - etcd settings takeover
          - signals runbooks
    timeout-minutes: 360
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
      - run: scripts/soak --minutes 30 ${{ matrix.campaigns }}
      - if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: logs-${{ strategy.job-index }}
          path: /var/tmp/pg_quorum-soak/logs
