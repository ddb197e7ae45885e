name: Full
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  full:
    runs-on: ubuntu-24.04
    # The tests install Debian's packages, and make mount and network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The tests build the last release, and compare the Go API with all releases.
      - uses: ./.github/actions/setup
      - run: .ci/full
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          include-hidden-files: true
          path: |
            .cache/ci
            .cache/test

  # It is not part of .ci/full, because it needs Go's online database of vulnerabilities.
  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.27"
          check-latest: true
      - run: go run golang.org/x/vuln/cmd/govulncheck@latest ./...
