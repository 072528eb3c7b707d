# Runs .ci/run on every pull request and every push to main, and .ci/full every night. The release workflow calls it
# for .ci/full.
name: test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_call:
    inputs:
      full:
        description: Run .ci/full instead of .ci/run.
        type: boolean
        default: false

permissions:
  contents: read

# A new commit cancels the run of its pull request. Every other run has a group of its own.
concurrency:
  group: test-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ (inputs.full || github.event_name == 'schedule') && 240 || 40 }}
    container:
      image: rust:1-bookworm # the scripts install Debian's packages
      options: --privileged --init # the tests create network namespaces, and leave orphans to be reaped
    steps:
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/setup-go@v7 # Debian's Go, Node.js and Java are too old
        with:
          go-version: "1.27"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - uses: mamba-org/setup-micromamba@v3 # for the newest Python, and some servers
      - run: rustup component add clippy rustfmt
      - uses: actions/cache@v6 # .ci/full starts from nothing
        if: ${{ !(inputs.full || github.event_name == 'schedule') }}
        with:
          path: /var/tmp/dscheck-ci-0
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - run: ${{ (inputs.full || github.event_name == 'schedule') && '.ci/full' || '.ci/run' }}
