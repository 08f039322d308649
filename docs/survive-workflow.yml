# Fails if this repository's Compose project does not survive the loss of a zone.
name: Survive the loss of a zone

on:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  survive:
    runs-on: ubuntu-24.04 # a VM; zonequake needs root on the machine of the Docker engine
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/survive
        with:
          archive: ${{ vars.ZONEQUAKE_URL }}
          sha256: ${{ vars.ZONEQUAKE_SHA256 }}
          compose: compose.yaml
          # The URL as a container would write it, with the service's name and its own port.
          arguments: http://proxy:8080/checkout
          logs: false # true adds log excerpts and the results file to the upload below
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: zonequake-results
          path: zonequake-results
