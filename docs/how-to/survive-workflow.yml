# Fails if this repository's Compose project does not survive the loss of a zone.
# Save it as .github/workflows/survive.yml, and adapt `env`.
name: Survive the loss of a zone

on:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

env:
  COMPOSE_FILE: compose.yaml
  # As a container would write it, with the service's name and its own port.
  SERVICE_URL: http://proxy:8080/checkout
  # Repository variables: where you keep zonequake's archive for amd64, and its checksum.
  ARCHIVE_URL: ${{ vars.ZONEQUAKE_URL }}
  ARCHIVE_SHA256: ${{ vars.ZONEQUAKE_SHA256 }}

jobs:
  survive:
    runs-on: ubuntu-24.04 # a VM; zonequake needs root on the machine of the Docker engine
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install zonequake
        run: |
          cd "$RUNNER_TEMP"
          curl -fsSL --retry 3 -o zonequake.tar.gz "${ARCHIVE_URL:?set the variable ZONEQUAKE_URL}"
          echo "${ARCHIVE_SHA256:?set the variable ZONEQUAKE_SHA256}  zonequake.tar.gz" | sha256sum --check
          sudo tar -xzf zonequake.tar.gz -C /opt
      - name: Lose each zone
        run: |
          mkdir zonequake-results
          sudo -E /opt/zonequake/bin/zonequake survive --compose "$COMPOSE_FILE" "$SERVICE_URL" --yes \
            --db zonequake-results/zonequake.db --output zonequake-results/report.html \
            --junit zonequake-results/junit.xml --markdown "$GITHUB_STEP_SUMMARY"
      - name: Make the results readable
        if: always()
        run: sudo chown -R "$(id -u)" zonequake-results
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: zonequake-results
          path: zonequake-results
