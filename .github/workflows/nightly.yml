# Runs the parts of `scripts/test --all` that take too long for every change, each on its own machine.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        part: [lint, clusters, systems, kubernetes, crashes, vm, packages, machines, release, sanitizers, races, fuzz]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/cache/restore@v4
        with:
          path: ~/.cache/ccache
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - run: .ci/in-debian scripts/test --all ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: logs-${{ matrix.part }}
          path: |
            build/*.log
            build/unstable

  # README's two commands, with the quick build that CI leaves out.
  readme:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: .ci/in-debian sh -ec "scripts/demo; scripts/test"

  # Fills the table of the DC/OS guide, and repeats some of its runs. It fails on a result without explanation.
  guide:
    strategy:
      fail-fast: false
      matrix:
        system: [kubernetes, nomad, swarm, consul, etcd, mongodb, nats, patroni, rabbitmq, redis-sentinel, zookeeper]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/cache/restore@v4
        with:
          path: ~/.cache/ccache
          key: ccache-${{ github.sha }}
          restore-keys: ccache-
      - run: >
          .ci/in-debian sh -ec "scripts/setup build ${{ matrix.system }}; scripts/build;
          scripts/guide-table run ${{ matrix.system }} --commit ${GITHUB_SHA::8} --again 5 --minutes 240"
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: guide-${{ matrix.system }}
          path: |
            build/guide*
            docs/data/guide-runs.json
