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
