name: keyspread check
description: Check Kafka topics against their contracts, or check the topic changes in a Terraform plan.

inputs:
  files:
    description: Contracts, Strimzi or topicctl topics, and Terraform plans in JSON. One file, directory or pattern per line.
    required: true
  sample:
    description: A file of keys. It applies to every contract, unless topic selects one.
    default: ''
  topic:
    description: Check only this topic.
    default: ''
  base:
    description: An earlier file or git revision to compare the contracts with, such as HEAD^1.
    default: ''
  warn-only:
    description: If true, a failed check is a warning and the step succeeds.
    default: 'false'

runs:
  using: composite
  steps:
    - uses: actions/setup-go@v5
      with:
        go-version-file: ${{ github.action_path }}/../../../go.mod
        cache: false # The cache key can only come from files in the workspace.
    - shell: bash
      env:
        ACTION_PATH: ${{ github.action_path }}
        FILES: ${{ inputs.files }}
        SAMPLE: ${{ inputs.sample }}
        TOPIC: ${{ inputs.topic }}
        BASE: ${{ inputs.base }}
        WARN_ONLY: ${{ inputs.warn-only }}
      run: |
        keyspread="$RUNNER_TEMP/keyspread$(go env GOEXE)"
        GOWORK=off go build -C "$ACTION_PATH/../../.." -buildvcs=false -o "$keyspread" ./cmd/keyspread
        IFS=$'\n' # $FILES is split into lines.
        set -f    # keyspread expands the patterns, because the shell would omit deleted files and misread **.
        "$keyspread" check --github --warn-only="$WARN_ONLY" ${TOPIC:+"--topic=$TOPIC"} ${BASE:+"--base=$BASE"} \
          -- $FILES ${SAMPLE:+"$SAMPLE"}
