# Runs the tests on every push and pull request. The release workflow calls it before it publishes.
name: test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  readme:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with:
          python-version: "3.11"
      - run: python3 -m venv .venv && . .venv/bin/activate && pip install '.[test]' && pytest

  thorough:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: rust:1-bookworm # .ci/run installs Debian's database servers
      options: --privileged --init # the tests create network namespaces, and leave orphans to be reaped
    steps:
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: apt-get update && apt-get install -y python3-dev python3-venv
      - run: rustup component add clippy rustfmt
      - run: .ci/run
