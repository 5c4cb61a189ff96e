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
  # Each job makes one kind of build, so that it fits a runner's disk and time. Pull requests get
  # the first, which is the gate that every change must pass.
  gate:
    strategy:
      fail-fast: false
      matrix:
        sections: >-
          ${{ fromJSON(github.event_name == 'pull_request' && '[""]' || '[
            "", "full tour browser enclave pooling python peers", "full simulation external",
            "full minimal install", "full packages wheel", "full hosts", "full arm", "full windows"
          ]') }}
    runs-on: ubuntu-24.04
    # The gate installs Debian packages, and makes namespaces for sandboxes and separate hosts.
    container:
      image: rust:1.100-bookworm
      options: --init --privileged --shm-size=1g
      volumes:
        - /usr/local/lib/android:/unused/android
        - /usr/local/.ghcup:/unused/haskell
        - /usr/share/dotnet:/unused/dotnet
    timeout-minutes: 360
    env:
      MEDVEIL_STRICT: "1"
      MEDVEIL_TEST_DATA: /samples/data
      MEDVEIL_SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
    steps:
      - name: Free the disk, of which GitHub promises only 14 GB
        run: find /unused -mindepth 2 -delete
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          # The trial on separate hosts builds the previous release.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          workspaces: . -> target/ci/target
          shared-key: gate
          save-if: ${{ matrix.sections == '' }}
      - name: Fetch the third-party test data
        if: vars.TEST_DATA_URL != ''
        run: mkdir /samples && curl --fail --silent --show-error --location "$URL" | tar -xJ -C /samples
        env:
          URL: ${{ vars.TEST_DATA_URL }}
      - run: .ci/run ${{ matrix.sections }}
      - if: matrix.sections == ''
        uses: actions/upload-artifact@v4
        with:
          name: manual
          path: target/ci/target/manual
          if-no-files-found: error

  tests:
    strategy:
      fail-fast: false
      matrix:
        include:
          - os: ubuntu-24.04-arm
            tests: --workspace
          - os: macos-15
            tests: -p medveil-platform -p medveil-anonymity -p medveil-deid-core -p medveil-table
          - os: windows-2025
            tests: -p medveil-platform -p medveil-anonymity
    runs-on: ${{ matrix.os }}
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - if: runner.os == 'Linux'
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - run: rustup default 1.100
      - uses: Swatinem/rust-cache@v2
      - run: cargo fetch --locked
      - run: cargo run --locked -p medveil-steward -- quickstart
      - run: cargo test --locked --no-fail-fast ${{ matrix.tests }}

  packages:
    needs: gate
    if: github.event_name != 'pull_request'
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: x86_64-unknown-linux-gnu, os: ubuntu-24.04 }
          - { target: aarch64-unknown-linux-gnu, os: ubuntu-24.04-arm }
          - { target: x86_64-pc-windows-gnu, os: ubuntu-24.04 }
    runs-on: ${{ matrix.os }}
    timeout-minutes: 240
    env:
      CARGO_TARGET_DIR: ${{ github.workspace }}/target
      MEDVEIL: ${{ github.workspace }}/target/${{ matrix.target }}/release/medveil
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: rustup default 1.100
      - if: contains(matrix.target, 'windows')
        run: sudo apt-get update && sudo apt-get install -y gcc-mingw-w64-x86-64-win32
      - run: packaging/package.sh release target/packages ${{ matrix.target }}
      - name: Test the .deb, and build and test the wheel
        if: contains(matrix.target, 'linux')
        run: |
          sudo packaging/try-deb.sh target/packages/medveil_*.deb --here
          PROFILE=release SPARK=false crates/apps/python/test.sh target/python
          cp target/python/wheels/*.whl target/packages
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.target }}
          path: target/packages
          if-no-files-found: error
      - if: matrix.target == 'x86_64-unknown-linux-gnu'
        run: packaging/same-bytes.sh make "$MEDVEIL" expected
      - if: matrix.target == 'x86_64-unknown-linux-gnu'
        uses: actions/upload-artifact@v4
        with:
          name: synthetic-releases
          path: expected
          include-hidden-files: true

  # Each system must release what x86-64 Linux released, and verify its receipts.
  same-bytes:
    needs: packages
    strategy:
      fail-fast: false
      matrix:
        include:
          - os: ubuntu-24.04-arm
            install: sudo apt-get install -y ./packages-aarch64-*/medveil-steward_*.deb
            program: /usr/bin/medveil-steward
          - os: windows-2025
            install: unzip packages-*-windows-*/*.zip -d installed
            program: installed/medveil-steward.exe
          - os: macos-15
            install: rustup default 1.100 && cargo build --locked -p medveil-steward
            program: target/debug/medveil-steward
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v4
      - run: ${{ matrix.install }}
      - run: packaging/same-bytes.sh make ${{ matrix.program }} actual
      - run: packaging/same-bytes.sh check ${{ matrix.program }} actual synthetic-releases
