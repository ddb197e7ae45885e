package e2e

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/e2e/internal/slt"
	"skein/internal/app/cli/client"
	"skein/internal/testing/testtier"
)

// These tests run the suites under other plans and other paths of the operators. The rows must stay the same.

func TestSLTWithoutRules(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	runSuites(t, startSuiteDev, slices.Clone, checkWithoutRules)
}

func TestSLTAtSmallestThresholds(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	runSuites(t, startSuiteDev, atSmallestThresholds, checkWithoutRules)
}

func TestSLTOnClusterAtSmallestThresholds(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	harness.ShrinkThresholds(t)
	runSuites(t, startSuiteCluster, func(records []slt.Record) []slt.Record { return atSmallestThresholds(inTablets(records)) }, checkWithoutRules)
}

func startSuiteDev(t *testing.T) (address string) { return harness.StartDev(t, ":memory:").Flight }

// usualPlan marks a query whose result depends on its plan, or that is too slow under another one.
const usualPlan = "-- usual plan"

var (
	explains = regexp.MustCompile(`(?i)^explain\b`)
	queries  = regexp.MustCompile(`(?i)^(select|with|values|from|table|\()`)
	changes  = regexp.MustCompile(`(?i)^(insert|update|delete|merge)\b`)
	// hasEffect matches a query that must not be repeated.
	hasEffect = regexp.MustCompile(`(?i)\b(insert|update|delete|merge|into|nextval|setval|set_config)\b|;`)
)

func atSmallestThresholds(records []slt.Record) []slt.Record {
	records = slices.DeleteFunc(records, func(r slt.Record) bool {
		return r.Kind == slt.Query && (strings.Contains(r.SQL, usualPlan) || explains.MatchString(r.SQL))
	})
	for i, r := range records {
		records[i].Sort = r.Sort || !orderBy.MatchString(r.SQL)
	}
	return records
}

// checkWithoutRules repeats a query without each rule that its plan depends on. A change of rows
// can run only once, so it runs without one of its rules.
func checkWithoutRules(ctx context.Context, c *client.Client, r slt.Record) error {
	isQuery := r.Kind == slt.Query && queries.MatchString(r.SQL) && !hasEffect.MatchString(r.SQL)
	isChange := r.Kind != slt.Error && changes.MatchString(r.SQL) && !strings.Contains(r.SQL, ";")
	if !isQuery && !isChange || strings.Contains(r.SQL, usualPlan) {
		return checkOnce(ctx, c, r)
	}
	names, err := harness.Query(ctx, c, "EXPLAIN (RULES) "+r.SQL)
	if err != nil {
		return err
	}
	if isChange && len(names) > 0 {
		return checkWithout(ctx, c, r, names[r.Line%len(names)])
	}
	if err := checkOnce(ctx, c, r); err != nil {
		return err
	}
	r.Sort = r.Sort || !orderBy.MatchString(r.SQL)
	for _, name := range names {
		err = errors.Join(err, checkWithout(ctx, c, r, name))
	}
	return err
}

func checkWithout(ctx context.Context, c *client.Client, r slt.Record, rule string) error {
	if _, err := c.Exec(ctx, "SET disabled_rules = "+rule); err != nil {
		return err
	}
	err := checkOnce(ctx, c, r)
	_, reset := c.Exec(ctx, "RESET disabled_rules")
	if err != nil {
		return fmt.Errorf("without %s: %w", rule, err)
	}
	return reset
}
