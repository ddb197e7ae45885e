package sql_test

import (
	"fmt"
	"strings"
	"testing"

	"skein/planner"
)

func TestLateralLeavesJoinsTheirKeys(t *testing.T) {
	var queries []string
	for _, lateral := range []string{
		", LATERAL (SELECT p_size + s_nationkey AS v) t",
		", LATERAL (SELECT greatest(p_size, s_nationkey) AS v) t",
		" LEFT JOIN LATERAL (SELECT greatest(p_size, s_nationkey) AS v) t ON true",
		" LEFT JOIN LATERAL (SELECT p_size / s_nationkey AS v WHERE s_nationkey > 0) t ON v > p_size",
		" JOIN LATERAL (VALUES (p_size - s_nationkey)) t(v) ON v > 0",
		", LATERAL (VALUES (p_size), (s_nationkey)) t(v)",
		", LATERAL (SELECT p_size + s_nationkey AS u) s, LATERAL (SELECT u * u AS v LIMIT 1) t",
		", greatest(p_size, s_nationkey) t(v)",
		", LATERAL (SELECT sum(l_linenumber) AS v FROM lineitem WHERE l_partkey = p_partkey AND l_suppkey = s_suppkey) t",
		" LEFT JOIN LATERAL (SELECT l_linenumber AS v FROM lineitem WHERE l_partkey = p_partkey AND l_suppkey = s_suppkey) t ON true",
		", LATERAL (SELECT (SELECT max(n_regionkey) FROM nation WHERE n_nationkey = s_nationkey) + p_size AS v) t",
	} {
		for _, shape := range []string{
			"part, supplier%s WHERE s_suppkey = p_partkey + 1",
			"part, supplier%s, partsupp WHERE ps_partkey = p_partkey AND ps_suppkey = s_suppkey",
			"part CROSS JOIN supplier%s JOIN partsupp ON ps_partkey = p_partkey AND ps_suppkey = s_suppkey",
		} {
			if strings.Contains(shape, "CROSS") {
				lateral = strings.ReplaceAll(strings.Replace(lateral, ", greatest", " CROSS JOIN greatest", 1), ", LATERAL", " CROSS JOIN LATERAL")
			}
			queries = append(queries, fmt.Sprintf(shape, lateral))
		}
	}
	queries = append(queries,
		"part, supplier, LATERAL (SELECT p_partkey + 1 AS v) t WHERE s_suppkey = v",
		"part, supplier LEFT JOIN LATERAL (SELECT p_partkey + 1 AS v WHERE p_size > 5) t ON true WHERE s_suppkey = v",
		"part, supplier, LATERAL (SELECT max(ps_suppkey) AS v FROM partsupp WHERE ps_partkey = p_partkey) t WHERE s_suppkey = v AND s_nationkey < p_size",
		"part, supplier, LATERAL (SELECT p_partkey + 1 AS u, s_suppkey + 1 AS v) t, partsupp WHERE ps_partkey = u AND ps_suppkey = v",
		"(SELECT p_partkey, s_suppkey, v FROM part, supplier, LATERAL (SELECT p_size + s_nationkey AS v) t) x WHERE s_suppkey = p_partkey",
		"(SELECT p_partkey, s_suppkey, v FROM part, supplier, LATERAL (SELECT count(*) AS v FROM nation WHERE n_nationkey = p_size + s_nationkey) t) x WHERE s_suppkey = p_partkey",
		"part CROSS JOIN supplier JOIN LATERAL (SELECT count(*) AS v FROM nation WHERE n_nationkey = p_size + s_nationkey) t ON s_suppkey = p_partkey",
		"part, supplier, LATERAL (SELECT n_regionkey + p_size AS v FROM nation WHERE n_nationkey = s_nationkey AND s_suppkey = p_partkey) t",
		"part, LATERAL (SELECT p_size + s_nationkey AS v, s_suppkey FROM supplier) t WHERE s_suppkey = p_partkey + 1",
		"part LEFT JOIN LATERAL (SELECT p_size + s_nationkey AS v, s_suppkey FROM supplier) t ON s_suppkey = p_partkey",
	)
	cluster := newTPCHCluster(t, 2)
	for _, q := range queries {
		if n := optimized(t, "SELECT sum(v) FROM "+q, cluster.tables, cluster); comparesAllPairs(n) {
			t.Errorf("%s:\n%s", q, planner.ExplainLite(n))
		}
	}
}
