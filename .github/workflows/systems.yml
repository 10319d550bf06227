# The image, Ubuntu and arm64.  CONTRIBUTING.md describes the workflows.
name: Systems

on:
  schedule:
    - cron: "17 1 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # In the runner's Docker, so on Debian's official base image, and optimised
  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    timeout-minutes: 60
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker compose -f compose.quickstart.yaml up --wait
      - run: docker compose -f compose.quickstart.yaml exec n1 sh -c 'etcdctl --user "admin:$(cat /run/pg_quorum/password)" put app/color green'
      - run: docker compose -f compose.quickstart.yaml exec n2 pg_quorum doctor
      - run: curl --fail --silent --show-error --output /dev/null http://127.0.0.1:2379/console/
      - if: failure()
        run: docker compose -f compose.quickstart.yaml logs

  ubuntu:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
        release: ["22.04", "24.04"]
    timeout-minutes: 60
    runs-on: ${{ matrix.runner }}
    container:
      image: ubuntu:${{ matrix.release }}
      options: --init
    env:
      DEBIAN_FRONTEND: noninteractive
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Add PostgreSQL's own repository
        if: matrix.release == '22.04'
        run: |
          apt-get update
          apt-get install -y ca-certificates gnupg postgresql-common
          /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y
      - run: scripts/quickstart
      - run: scripts/package

  tests:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {runner: ubuntu-24.04, script: scripts/test-image}
          - {runner: ubuntu-24.04-arm, script: scripts/test}
    timeout-minutes: 240
    runs-on: ${{ matrix.runner }}
    container:
      # Debian 12 with git and Node.  The tests make namespaces, mounts and control groups.
      image: node:26-bookworm
      options: --privileged --init --volume /dev:/dev --volume /var/tmp
    steps:
      - uses: actions/checkout@v5
        with:
          # The tests build the earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: .ci/prepare
      - run: ${{ matrix.script }}
