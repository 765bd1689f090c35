name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v4
        with:
          # Earlier releases are built from the history, and judge this build.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      # The tests with systemd and with power cuts need root, and are skipped without it.
      - run: |
          sudo git config --global --add safe.directory "$GITHUB_WORKSPACE"
          sudo env PATH="$PATH" .ci/run
