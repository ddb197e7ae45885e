package views

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// widenings has types in ascending order, each with a value that the ones before cannot hold.
var widenings = [][][2]string{
	{{"smallint", "3"}, {"int", "70000"}, {"bigint", "5000000000"}, {"numeric(24,2)", "0.25"}, {"numeric", "0.03125"}, {"float8", "0.5"}},
	{{"numeric(4,1)", "1.5"}, {"numeric(9,1)", "1234567.5"}, {"numeric(14,4)", "0.0625"}, {"numeric", "123456789012.03125"}},
	{{"real", "1.5"}, {"float8", "16777217"}},
}

// Chains of views equal their queries after each widening of a column.
func TestViewsFollowWidenedColumns(t *testing.T) {
	t.Parallel()
	s := newScripted(t, startNode(t))
	rng := rand.New(rand.NewPCG(*firstSeed, 3))
	queries := []string{
		"SELECT k, x, x * 2 AS twice, ARRAY[x] AS list FROM t",
		"SELECT k, sum(x) AS x, avg(x) AS mean, max(twice) AS most FROM v0 GROUP BY k",
		"SELECT sum(x) AS x, min(mean) AS mean FROM v1",
	}
	options := []string{"refresh = 'full'", "refresh = 'incremental'", "refresh_every = '20 ms'", "refresh = 'incremental', refresh_every = '20 ms'"}
	allRules := []string{"postgresql", "skein"}
	if testtier.Reduced(t) {
		allRules = allRules[:1]
	}
	for _, rules := range allRules {
		for _, types := range widenings {
			s.do("SET numeric_rules = '%s'; CREATE TABLE t (k int, x %s)", rules, types[0][0])
			for i, query := range queries {
				s.do("CREATE MATERIALIZED VIEW v%d WITH (%s) AS %s", i, options[rng.IntN(len(options))], query)
			}
			for _, wider := range types {
				s.do("ALTER TABLE t ALTER x TYPE %s; INSERT INTO t VALUES (%d, %s)", wider[0], rng.IntN(2), wider[1])
				for i, query := range queries {
					s.do("REFRESH MATERIALIZED VIEW v%d", i)
					harness.ExpectRows(t, s.Client, differences(fmt.Sprint("TABLE v", i), query))
				}
			}
			s.do("DROP TABLE t CASCADE")
		}
	}
}
