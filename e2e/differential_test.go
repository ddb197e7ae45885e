package e2e

import (
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/sqldiff"
	"skein/internal/testing/testtier"
)

// TestRandomQueriesIgnoreThresholdsAndRules uses Skein as its own oracle. A server with the
// smallest thresholds must return the rows of a usual one, also with each planner rule off.
// No result may have a NULL in a field that is declared not nullable.
func TestRandomQueriesIgnoreThresholdsAndRules(t *testing.T) {
	t.Parallel()
	start := func() *sqldiff.Session {
		s, err := sqldiff.Dial(harness.Context(t), harness.StartDev(t, ":memory:").Flight)
		harness.NoError(t, err)
		t.Cleanup(func() { _ = s.Close() }) // the server may be gone by then
		return s
	}
	usual := start()
	harness.ShrinkThresholds(t)
	queries := 200
	if testtier.Reduced(t) {
		queries = 50
	}
	var out strings.Builder
	sum, err := sqldiff.Run(t.Context(), sqldiff.Pair{Skein: start(), Oracle: usual}, sqldiff.Options{
		Seed: 2, Queries: queries, Exposed: 60, Rules: 15, Shrink: 50, Stop: 3, Timeout: harness.Timeout,
	}, &out)
	sum.Print(&out)
	if err != nil || len(sum.Differences) > 0 || sum.Verdicts[sqldiff.Agreed] < sum.Queries*3/4 || len(sum.RulesOff) == 0 {
		t.Errorf("%v\n%s", err, out.String())
	}
}
