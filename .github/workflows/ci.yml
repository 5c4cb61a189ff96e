name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  CARGO_TARGET_DIR: target

jobs:
  gate:
    runs-on: ubuntu-24.04
    # The gate installs Debian packages, so it runs as root in a container.
    container:
      image: rust:1.95-bookworm
      options: --init --shm-size=1g
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 22
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: rustup component add clippy rustfmt
      - run: .ci/run full
        env:
          MEDVEIL_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - uses: actions/upload-artifact@v4
        with:
          name: manual
          path: target/ci/target/manual
          if-no-files-found: error

  packages:
    needs: gate
    if: github.event_name != 'pull_request'
    # The oldest supported glibc.
    runs-on: ubuntu-22.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: rustup default 1.95
      - run: packaging/package.sh
      - run: packaging/try.sh "$PWD/target/dist/medveil"
      - name: Build and test the wheel
        run: crates/apps/python/test.sh target/python
        env:
          CARGO_TARGET_DIR: ${{ github.workspace }}/target
          MEDVEIL: ${{ github.workspace }}/target/dist/medveil
          PROFILE: dist
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: |
            target/packages/*
            target/python/wheels/*.whl
          if-no-files-found: error
