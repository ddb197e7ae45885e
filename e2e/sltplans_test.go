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
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
	"skein/sqlstate"
)

// These tests run the suites under other plans and other paths of the operators. The rows must stay the same.

// querySuites are the suites with the most kinds of plans.
var querySuites = regexp.MustCompile(`^(aggregates|ctes|grouping|hash_keys|ignore_nulls|joins|late_columns|many_tablets|top_groups|topk|windows)\.`)

// TestSLTAtSmallestThresholds also turns off the rules of a tenth of the records.
func TestSLTAtSmallestThresholds(t *testing.T) {
	t.Parallel()
	harness.ShrinkThresholds(t)
	suites := allSuites
	if testtier.Reduced(t) {
		suites = querySuites
	}
	runSuites(t, suites, startSuiteDev, forAnyPlan, func(ctx context.Context, c *client.Client, r slt.Record) error {
		if r.Line%10 == 0 {
			return checkWithoutRules(ctx, c, r)
		}
		return checkOnce(ctx, c, r)
	})
}

func TestSLTWithoutEachRule(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	t.Run("usual", func(t *testing.T) { runSuites(t, allSuites, startSuiteDev, forAnyPlan, checkWithoutRules) })
	t.Run("smallest", func(t *testing.T) {
		harness.ShrinkThresholds(t)
		runSuites(t, allSuites, startSuiteDev, forAnyPlan, checkWithoutRules)
	})
	t.Run("cluster", func(t *testing.T) {
		harness.ShrinkThresholds(t)
		runSuites(t, allSuites, startSuiteCluster, func(records []slt.Record) []slt.Record { return forAnyPlan(inTablets(records)) }, checkWithoutRules)
	})
}

func startSuiteDev(t *testing.T) (address string) { return harness.StartDev(t, ":memory:").Flight }

// usualPlan marks a query whose result depends on its plan, or that is too slow under another one.
const usualPlan = "-- usual plan"

// allRules marks a query whose result needs a rule, as the order of ties needs a top-k. It holds for any thresholds.
const allRules = "-- all rules"

var (
	explains = regexp.MustCompile(`(?i)^explain\b`)
	queries  = regexp.MustCompile(`(?i)^(select|with|values|from|table|\()`)
	changes  = regexp.MustCompile(`(?i)^(insert|update|delete|merge)\b`)
	// hasEffect matches a query that must not be repeated. One that writes through a function says so in a comment.
	hasEffect = regexp.MustCompile(`(?i)\b(insert|update|delete|merge|into|nextval|setval|set_config)\b|;|-- has an effect`)
)

// largeInput matches SQL that makes ten thousand rows or more. They take minutes in batches of three rows.
var largeInput = regexp.MustCompile(`(?i)\b(generate_series|range|repeat)\([^)]*\d{5}`)

// forAnyPlan leaves out the queries that depend on the plan or have a large input. It ends a suite
// before the first statement that stores one.
func forAnyPlan(records []slt.Record) []slt.Record {
	if end := slices.IndexFunc(records, func(r slt.Record) bool { return largeInput.MatchString(r.SQL) && !isQuery(r) }); end >= 0 {
		records = records[:end]
	}
	records = slices.DeleteFunc(records, func(r slt.Record) bool {
		return r.Kind == slt.Query && (strings.Contains(r.SQL, usualPlan) || explains.MatchString(r.SQL)) || largeInput.MatchString(r.SQL)
	})
	for i, r := range records {
		records[i].Sort = r.Sort || !orderBy.MatchString(r.SQL)
	}
	return records
}

func isQuery(r slt.Record) bool { return queries.MatchString(r.SQL) && !hasEffect.MatchString(r.SQL) }

// checkWithoutRules repeats a query without each rule that its plan depends on. A change of rows
// can run only once, so it runs without one of its rules.
func checkWithoutRules(ctx context.Context, c *client.Client, r slt.Record) error {
	isChange := r.Kind != slt.Error && changes.MatchString(r.SQL) && !strings.Contains(r.SQL, ";")
	if (r.Kind != slt.Query || !isQuery(r)) && !isChange || strings.Contains(r.SQL, usualPlan) || strings.Contains(r.SQL, allRules) {
		return checkOnce(ctx, c, r)
	}
	names, err := harness.Query(ctx, c, "EXPLAIN (RULES) "+r.SQL)
	if err != nil && harness.SQLState(err) != string(sqlstate.InsufficientPrivilege) { // EXPLAIN needs SELECT on all tables.
		return err
	}
	if isChange && len(names) > 0 {
		if err := checkWithout(ctx, c, r, names[r.Line%len(names)]); !isDataError(err) {
			return err
		}
		names = nil
	}
	if err := checkOnce(ctx, c, r); err != nil {
		return err
	}
	r.Sort = r.Sort || !orderBy.MatchString(r.SQL)
	for _, name := range names {
		if err := checkWithout(ctx, c, r, name); err != nil && !isDataError(err) {
			return err
		}
	}
	return nil
}

// isDataError reports an error that a rule may have kept from a row which the query excludes.
func isDataError(err error) bool {
	refusal, ok := errors.AsType[*slt.Refusal](err)
	return ok && (strings.HasPrefix(refusal.Code, "22") || refusal.Code == string(sqlstate.CardinalityViolation))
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
