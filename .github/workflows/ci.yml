name: CI

on:
  push:
    branches: [main]
    tags: ['*']
  pull_request:
  schedule:
    - cron: '17 2 * * *'

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true

# The tests with systemd and with power cuts need root, and are skipped without it.
jobs:
  gate:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade test builds the latest release from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # The tests on conda-forge's Node are skipped without micromamba.
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: sudo env PATH="$PATH" .ci/run

  suite:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        suite: [units, cluster, routers, nats, console, faults, hosts, pods, package, releases]
    steps:
      - uses: actions/checkout@v4
        with:
          # Releases are built from the history, and the latest one judges this build.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      # The tests on conda-forge's Node are skipped without micromamba.
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: sudo env PATH="$PATH" npm run suite ${{ matrix.suite }}

  archives:
    if: github.ref_type == 'tag'
    needs: gate
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Download the same Node for arm64
        run: |
          version=$(node --version)
          curl --fail --remote-name-all "https://nodejs.org/dist/$version/node-$version-linux-arm64.tar.xz" "https://nodejs.org/dist/$version/SHASUMS256.txt"
          sha256sum --check --ignore-missing SHASUMS256.txt
          mkdir arm64 && tar -xJf "node-$version-linux-arm64.tar.xz" --strip-components=1 -C arm64
      - run: npm run archive -- --node "$(command -v node)" --node arm64/bin/node archives
      - uses: actions/upload-artifact@v4
        with:
          name: archives
          path: archives
          if-no-files-found: error

  # The gate runs the quick tier with one Node and one seed, so the oldest Node and other seeds are tried at night.
  quick:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 26.0.0
      - run: npm test
        env:
          QUORATE_TEST_SEED: ${{ github.run_number }}
