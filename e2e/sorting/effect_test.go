package sorting

import (
	"regexp"
	"strconv"
	"testing"
)

var skippedBlocks = regexp.MustCompile(`(\d+) of (\d+) blocks`)

// The other tests would also pass if nothing were ever sorted.
func TestScansSkipByTheKey(t *testing.T) {
	t.Parallel() // It mostly waits for the background merges.
	db := startNode(t, 0)
	skipsMost := func(column string) bool {
		plan := db.must("EXPLAIN ANALYZE SELECT sum(i) FROM t WHERE " + column + " = 42")
		m := skippedBlocks.FindStringSubmatch(plan)
		if m == nil {
			t.Fatalf("the plan counts no blocks:\n%s", plan)
		}
		skipped, _ := strconv.Atoi(m[1])
		all, _ := strconv.Atoi(m[2])
		return 5*skipped > 4*all
	}
	db.must("CREATE TABLE t AS SELECT i, i % 100 AS a, i % 101 AS b FROM range(60000) r (i)")
	for _, key := range []string{"a", "b"} {
		db.must("ALTER TABLE t SET (sort_key = " + key + ")")
		db.await("SELECT sort_key, sorted_fraction, sorted_runs FROM skein.tables", key+"|1|1")
		if a, b := skipsMost("a"), skipsMost("b"); a != (key == "a") || b != (key == "b") {
			t.Errorf("with the key %s, scans skip by a: %v, by b: %v", key, a, b)
		}
	}
}
