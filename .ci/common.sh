# What .ci/run and .ci/full share: the build flags, the checks of every run, and the two lanes of slow suites.
# shellcheck shell=bash
set -euo pipefail

# Compiling takes about as long as testing. All steps have the same flags, so they share the build cache.
flags=("-tags=netgo,osusergo") # Builds with and without cgo then share all that imports net.
if command -v ld.gold >/dev/null; then
  flags+=(-ldflags=-extldflags=-fuse-ld=gold) # It links the tests that contain C faster.
fi
eval "$(GOFLAGS="$(go env GOFLAGS) ${flags[*]}" make --no-print-directory env)"
export TEST_FLAGS=-count=1
export E2E_BINARY=$PWD/bin/skein

logs=.cache/ci

# is_skipped NAME succeeds if CI_SKIP lists the name. Nothing else lets a step be skipped.
is_skipped() { [[ " ${CI_SKIP:-} " == *" $1 "* ]]; }

# A test that this machine cannot run fails. See testtier.Unsupported.
is_skipped unsupported || export TEST_STRICT=1

# record OUTCOME SECONDS NAME ARGUMENT... adds a line to the table that ends the run.
record() { printf '%-9s %5d s  %-16s make %s\n' "$1" "$2" "$3" "${*:4}" >>"$logs/steps"; }

# step NAME ARGUMENT... runs make, and records the outcome. It prints the output at the end,
# because other steps run at the same time. A failure does not stop the other steps.
step() {
  local name=$1 began=$SECONDS outcome=passed
  shift
  if is_skipped "$name"; then
    outcome=SKIPPED
    : >"$logs/$name.log"
  else
    # A run in the background of a script ignores SIGINT. The tests of Ctrl-C must not inherit that.
    env --default-signal=INT make --no-print-directory TEST_LOG="$name" "$@" >"$logs/$name.log" 2>&1 </dev/null || outcome=FAILED
  fi
  record "$outcome" $((SECONDS - began)) "$name" "$@"
  printf '\n==> %s: %s after %d s\n%s\n' "$name" "$outcome" $((SECONDS - began)) "$(<"$logs/$name.log")"
}

has_failed() { grep -qs ^FAILED "$logs/steps"; }

has_postponed() { grep -qs ^POSTPONED "$logs/steps"; }

# The checks without servers and deadlines.
static_checks() {
  step lint-python lint-python # It is first, because the clients' suites reinstall the package in its environment.
  step lint lint lint-shell lint-js
  step apidiff apidiff
  step docs test-docs
}

# The plan's times assume a warm build cache. Without one, a slow machine takes several times as long.
# A landing therefore sets last_start, the second of the run after which no slow suite starts.
is_late() { [ -n "${last_start:-}" ] && [ "$SECONDS" -gt "$last_start" ]; }

# lane NAME runs that lane's suites of the plan, one after the other.
lane() {
  local lane name arguments
  while read -r lane name arguments; do
    [ "$lane" = "$1" ] || continue
    # shellcheck disable=SC2086 # The arguments are separate words.
    if is_late; then
      record POSTPONED 0 "$name" $arguments
    else
      step "$name" $arguments
    fi
  done <"$logs/plan"
}

# in_background NICENESS COMMAND... starts a job at a lower priority, in a process group that clean_up can end.
in_background() {
  set -m
  { renice -n "$1" -p "$BASHPID" >/dev/null && "${@:2}"; } &
  set +m
}

# run_suites runs the plan. The servers' tests leave a core idle on average, which the clients' tests use.
run_suites() {
  in_background 3 lane clients
  lane servers
}

clean_up() {
  local job
  for job in $(jobs -p); do kill -- "-$job" 2>/dev/null || true; done
  [ -z "$scratch" ] || rm -rf "$scratch"
}

# report waits for all steps, prints their times and the slowest tests, and exits if one has failed.
report() {
  local job broken=
  for job in $(jobs -p); do wait "$job" || broken=1; done
  printf '\nThe slowest Go tests:\n'
  cat .cache/test/*.json 2>/dev/null | sed -n 's/.*"Action":"pass","Package":"\([^"]*\)","Test":"\([^"/]*\)","Elapsed":\([0-9]*\).*/\3 s \1 \2/p' |
    sort -rn | sed -n 1,30p || true
  printf '\nSteps:\n%s\n\n' "$(<"$logs/steps")"
  if has_failed || [ -n "$broken" ]; then
    cat .cache/test/*.json 2>/dev/null | sed -n 's/.*"Action":"fail","Package":"\([^"]*\)","Test":"\([^"]*\)".*/FAILED \1 \2/p' || true
    echo "Checks failed after $SECONDS s. The logs are in $logs."
    exit 1
  fi
  echo "The checks that ran passed after $SECONDS s.${CI_SKIP:+ CI_SKIP left out: $CI_SKIP.}"
  ! has_postponed || echo "No time was left for the suites that are POSTPONED above. Run their commands, or repeat this run with its warm caches."
}

# The tests sync often, and none needs a real disk. A file system in memory saves them the waits.
use_memory_for_temporary_files() {
  local options
  options=$(findmnt -n -o OPTIONS /dev/shm 2>/dev/null) || return 0
  if [[ $options != *noexec* ]] && [ "$(df -BG --output=avail /dev/shm | tr -dc 0-9)" -ge 8 ]; then
    scratch=$(mktemp -d /dev/shm/skein.XXXX)
    chmod 1777 "$scratch" # Some tests change their user.
    export TMPDIR=$scratch
  fi
}

# begin prepares a run, and builds the program.
begin() {
  scratch=
  trap clean_up EXIT
  use_memory_for_temporary_files
  rm -rf .cache/test "$logs"/*.log "$logs/steps"
  step build build
  ! has_failed || report
}

# short_tests runs the tests of every landing beside the static checks. Later steps leave out what has passed in full.
short_tests() {
  in_background 19 static_checks
  step quick test
  export QUICK_LOG=$PWD/$logs/short.json
  cat .cache/test/quick.json >"$QUICK_LOG" || true
  step e2e test-e2e
  cat .cache/test/e2e.json >>"$QUICK_LOG" || true
}

mkdir -p "$logs"
