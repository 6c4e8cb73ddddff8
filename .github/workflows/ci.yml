name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  stage:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, quick, integration, interop]
    container:
      image: python:${{ matrix.stage == 'quick' && '3.15' || '3.14' }}-bookworm # .ci/run names Debian's packages
      options: --init --privileged # tests detach nodes, mount small volumes and create network namespaces
    steps:
      - name: Install the system's tools
        run: |
          apt-get update -qq
          apt-get install -qq -y --no-install-recommends iproute2
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # tests/released runs earlier releases from the history
          persist-credentials: false
      - name: Install micromamba, with Java, Maven, Go and Node.js
        if: matrix.stage == 'interop'
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - if: matrix.stage == 'interop'
        run: |
          micromamba create -q -y --prefix /opt/tools --override-channels -c conda-forge \
            openjdk=25 maven=3.10 go-nocgo=1.27 nodejs=26
          echo /opt/tools/bin >>"$GITHUB_PATH"
      - run: .ci/run ${{ matrix.stage }}

  other-systems:
    name: ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: actions/setup-python@v5
        with:
          python-version-file: .python-version
      - name: Install without a compiler
        run: python -m pip install -q --only-binary=":all:" ".[all]" pytest pytest-timeout
      - run: logctl --version
      - run: python -m pytest -o addopts= --noconftest tests/integration/portable

  newest-python:
    uses: ./.github/workflows/newest.yml
