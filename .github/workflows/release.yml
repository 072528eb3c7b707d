# Builds wheels for Python 3.14 and later, and the source distribution, and installs and tries each of them.
# A tag that starts with v publishes them if the tests pass; PyPI must list this workflow as a trusted publisher
# of dscheck. Started by hand, it only tests and builds. Every week it only builds, since no other workflow
# compiles the engine for macOS, Windows and Arm.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:
  schedule:
    - cron: "43 4 * * 1"

permissions:
  contents: read

jobs:
  test:
    if: github.event_name != 'schedule'
    uses: ./.github/workflows/test.yml
    with:
      full: true

  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          # Zig links against glibc 2.17, so that wheels run on every Linux since 2014.
          - { name: linux-x86_64, runner: ubuntu-24.04, options: --zig --compatibility manylinux_2_17 }
          - { name: linux-aarch64, runner: ubuntu-24.04-arm, options: --zig --compatibility manylinux_2_17 }
          - { name: macos-x86_64, runner: macos-15-intel }
          - { name: macos-arm64, runner: macos-15 }
          - { name: windows-x86_64, runner: windows-2025 }
          - { name: source, runner: ubuntu-24.04 }
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.runner }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: |
          version=$(python -c 'import tomllib; print(tomllib.load(open("pyproject.toml", "rb"))["project"]["version"], end="")')
          if [[ $GITHUB_REF_NAME != "v$version" ]]; then
            echo "the tag is $GITHUB_REF_NAME, but pyproject.toml has the version $version" >&2
            exit 1
          fi
      - run: python .github/absolute_links.py
      - run: pip install 'maturin[zig]>=1.17,<2'
      - if: matrix.name == 'source'
        run: maturin sdist --out dist
      - if: matrix.name != 'source'
        run: pip wheel --no-deps --no-build-isolation --wheel-dir dist . # `maturin build` would leave out the manual
        env:
          MATURIN_PEP517_ARGS: ${{ matrix.options }}
      - run: pip install dist/*
      - run: dscheck explore raft --nodes 3 --depth 12
      - run: dscheck guide
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.name }}
          path: dist

  publish:
    needs: [test, build]
    if: github.event_name == 'push' && startsWith(github.ref, 'refs/tags/v')
    runs-on: ubuntu-24.04
    environment: pypi
    permissions:
      id-token: write # says to PyPI who we are
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: dist
          merge-multiple: true
      - uses: pypa/gh-action-pypi-publish@release/v1
