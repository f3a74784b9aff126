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

env:
  DOTNET_CLI_TELEMETRY_OPTOUT: '1'
  DOTNET_NOLOGO: '1'

jobs:
  test-and-pack:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      # Tests compare output with checked-in files, which have LF line endings.
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The version counts the commits.
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - name: Test
        run: dotnet test tests/Wiber.UnitTests -c Release
      - name: Test with a node
        run: dotnet test tests/Wiber.NodeTests -c Release
      - name: Test the front ends
        run: dotnet test tests/Wiber.FrontEndTests -c Release
      - name: Pack
        run: dotnet build deploy/packages.proj -t:Pack
      - name: Install and run the packages
        run: dotnet test tests/Wiber.PackageTests -c Release
      # Publish only those from Linux: archives that are packed on Windows lose the execute permission.
      - uses: actions/upload-artifact@v6
        with:
          name: packages-${{ matrix.os }}
          path: out/packages
          if-no-files-found: error
          retention-days: 7

  all-suites:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-dotnet@v5
        with:
          dotnet-version: 11.0.x
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # For the SDK that runs on Wine, and for other tools from conda-forge.
      - uses: mamba-org/setup-micromamba@v3
      # As root, the script installs the programs that the tests need, and the tests can create network namespaces.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: test-results
          path: out/ci/**/*.trx
          retention-days: 7
