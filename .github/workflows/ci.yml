name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stage:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        # The stage long takes hours, so it runs only at night and for a release.
        stage: ${{ fromJSON((github.event_name == 'schedule' || github.ref_type == 'tag') && '["check", "race", "servers", "long"]' || '["check", "race", "servers"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    # The tests install servers from Debian 12, and make namespaces and mounts as root.
    # They also wait for orphans to end, which needs an init process.
    container:
      image: golang:1.26-bookworm
      options: --privileged --init
    steps:
      - name: Install what the installers of the tests need
        run: |
          apt-get -q update
          apt-get -q install -y --no-install-recommends bzip2 iproute2 python3-venv unzip zstd
      - name: Install Java, for the servers and clients that need it
        if: matrix.stage == 'long'
        run: apt-get -q install -y --no-install-recommends default-jdk-headless maven
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests build earlier releases, and jobs take turns by the count of commits
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: dtolnay/rust-toolchain@stable # cargo is the client of a job
        if: matrix.stage == 'long'
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.stage }}
      - uses: actions/upload-artifact@v4
        if: ${{ !cancelled() }}
        with:
          name: stage-${{ matrix.stage }}
          path: bin/tiers/stage-${{ matrix.stage }}
          if-no-files-found: error
          retention-days: 7

  tiers:
    needs: stage
    if: ${{ !cancelled() && (github.event_name == 'schedule' || github.ref_type == 'tag') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    container: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v5
        with:
          pattern: stage-*
          path: bin/tiers
      - run: make tiers
        env:
          GOFLAGS: -buildvcs=false # the checkout belongs to another user
