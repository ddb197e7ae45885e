name: Landing
on:
  pull_request:
  push:
    branches: [main]
permissions:
  contents: read
concurrency:
  group: landing-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}
jobs:
  run:
    runs-on: ubuntu-24.04
    # The tests install Debian's packages, and make mount and network namespaces.
    container:
      image: golang:1.27-bookworm
      options: --privileged --init
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # The tests build the last release, and compare the Go API with all releases.
      - uses: ./.github/actions/setup
      - name: Choose the base of the change
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
        # A first push or a forced one has no known base.
        run: if git cat-file -e "$BASE^{commit}"; then echo "CI_BASE=$BASE" >>"$GITHUB_ENV"; fi
      - run: .ci/run
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs
          include-hidden-files: true
          path: |
            .cache/ci
            .cache/test
