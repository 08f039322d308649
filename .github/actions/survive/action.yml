name: zonequake survive
description: Fails unless a Compose project survives the loss of each zone or a failover, and writes the verdict to the job's summary

inputs:
  archive:
    description: The https address or the path of zonequake.tar.gz, which scripts/package builds
    required: true
  sha256:
    description: The archive's checksum; required for an address
  command:
    description: survive, or failover to fail the project's stores over
    default: survive
  compose:
    description: The project's file
    default: compose.yaml
  arguments:
    description: The URLs or files of steps, and further options of the command, separated by spaces or lines
    required: true
  logs:
    description: Whether zonequake-results gets excerpts of the containers' logs, and the results file, which has them too
    default: "false"

runs:
  using: composite
  steps:
    - run: '"$GITHUB_ACTION_PATH/run"'
      shell: bash
      env:
        INPUT_ARCHIVE: ${{ inputs.archive }}
        INPUT_SHA256: ${{ inputs.sha256 }}
        INPUT_COMMAND: ${{ inputs.command }}
        INPUT_COMPOSE: ${{ inputs.compose }}
        INPUT_ARGUMENTS: ${{ inputs.arguments }}
        INPUT_LOGS: ${{ inputs.logs }}
