package e2e

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// A transaction that keeps reading its own writes compacts them. Its table must end up like one
// that had the same statements outside a transaction.
func TestTransactionOfManyStatements(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	inside, outside, random := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight), rand.New(rand.NewPCG(1, 2))
	for i, definition := range []string{"(k INT PRIMARY KEY, v INT, s TEXT) WITH (tablets = 2)", "(k INT, v INT, s TEXT)"} {
		a, b := fmt.Sprint("a", i), fmt.Sprint("b", i)
		for _, table := range []string{a, b} {
			harness.MustExec(t, outside, fmt.Sprintf("CREATE TABLE %s %s; INSERT INTO %[1]s VALUES (0, 0, NULL), (1, 0, 'x')", table, definition))
		}
		next := 2
		run := func(statements int, kept bool) {
			for range statements {
				statement := []string{
					"UPDATE %s SET v = v + 1 WHERE k <= 2",
					fmt.Sprintf("UPDATE %%s SET v = v * 2 %%%% 101, s = s || 'y' WHERE k = %d", random.IntN(next)),
					fmt.Sprintf("INSERT INTO %%s VALUES (%d, 1, 'new')", next),
					fmt.Sprintf("INSERT INTO %%s SELECT %d, count(*), 'counted' FROM %%[1]s", next),
					fmt.Sprintf("DELETE FROM %%s WHERE k = %d AND k > 2", random.IntN(next)),
				}[random.IntN(5)]
				next++
				if harness.MustExec(t, inside, fmt.Sprintf(statement, a)); kept {
					harness.MustExec(t, outside, fmt.Sprintf(statement, b))
				}
			}
		}
		harness.MustExec(t, inside, "BEGIN")
		run(100, true)
		harness.MustExec(t, inside, "SAVEPOINT s")
		run(100, false)
		harness.MustExec(t, inside, "ROLLBACK TO s")
		run(100, true)
		harness.MustExec(t, inside, "COMMIT")
		harness.ExpectRows(t, outside, fmt.Sprintf("(TABLE %s EXCEPT ALL TABLE %s) UNION ALL (TABLE %[2]s EXCEPT ALL TABLE %[1]s)", a, b))
	}
}

// A transaction with many savepoints folds their writes. It must keep the rows of a model through
// rollbacks and releases at any depth.
func TestTransactionOfManySavepoints(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c, random := harness.Dial(t, server.Flight), rand.New(rand.NewPCG(3, 4))
	harness.MustExec(t, c, "CREATE TABLE t (k INT PRIMARY KEY, v INT, pad TEXT) WITH (tablets = 2); INSERT INTO t SELECT i, 0 FROM generate_series(0, 99) s (i); BEGIN")
	rows := map[int]int{}
	for k := range 100 {
		rows[k] = 0
	}
	check := func() {
		t.Helper()
		var want []string
		for _, k := range slices.Sorted(maps.Keys(rows)) {
			want = append(want, fmt.Sprint(k, "=", rows[k]))
		}
		harness.ExpectRows(t, c, "SELECT string_agg(k || '=' || v, ' ' ORDER BY k) FROM t", strings.Join(want, " "))
	}
	var saved []map[int]int
	write := func(v int) {
		harness.MustExec(t, c, fmt.Sprint("SAVEPOINT s", len(saved)))
		saved = append(saved, maps.Clone(rows))
		k := random.IntN([]int{3, 200}[random.IntN(2)])
		statement := fmt.Sprintf("INSERT INTO t VALUES (%d, %d, repeat('x', %d))", k, v, 5000*(v%9/8))
		_, exists := rows[k]
		switch rows[k] = v; {
		case exists && v%7 == 0:
			statement = fmt.Sprint("DELETE FROM t WHERE k = ", k)
			delete(rows, k)
		case exists && v%11 == 0:
			if _, err := c.Exec(harness.Context(t), statement); harness.SQLState(err) != "23505" {
				t.Fatalf("%s: %v", statement, err)
			}
			fallthrough
		case exists:
			statement = fmt.Sprintf("UPDATE t SET v = %d WHERE k = %d", v, k)
		}
		harness.MustExec(t, c, statement)
	}
	for v := range 300 { // enough for a fold of folds
		write(v)
	}
	for round := range 12 {
		at := len(saved) - 1 - random.IntN(min(len(saved), 70))
		if round%2 == 0 {
			harness.MustExec(t, c, fmt.Sprint("ROLLBACK TO s", at))
			rows, saved = maps.Clone(saved[at]), saved[:at+1]
			check()
		} else {
			harness.MustExec(t, c, fmt.Sprint("RELEASE s", at))
			saved = saved[:at]
		}
		for v := range 25 {
			write(1000*round + v)
		}
	}
	harness.MustExec(t, c, "COMMIT")
	check()
}

func TestTransactionLargerThanMemory(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	server := harness.StartDev(t, t.TempDir(), "--memory-limit", "256MiB")
	inside, outside := harness.Dial(t, server.Flight), harness.Dial(t, server.Flight)
	harness.MustExec(t, inside, "CREATE TABLE t (k BIGINT, s TEXT); BEGIN")
	// A recursion makes the rows pass the gateway, like those of an ingest.
	for _, with := range []string{"WITH one (n) AS (VALUES (1))", "WITH RECURSIVE one (n) AS (VALUES (1) UNION ALL SELECT n FROM one WHERE n > 1)"} {
		harness.MustExec(t, inside, "INSERT INTO t "+with+" SELECT i, repeat(md5(i::TEXT), 32) FROM one, generate_series(1, 300000) g (i)")
	}
	const total = "SELECT count(*), sum(length(s)) FROM t"
	harness.MustExec(t, inside, "DELETE FROM t WHERE k % 3 = 0")
	harness.ExpectRows(t, inside, total, "400000,409600000")
	harness.ExpectRows(t, outside, "SELECT count(*) FROM t", "0")
	harness.MustExec(t, inside, "COMMIT")
	harness.ExpectRows(t, outside, total, "400000,409600000")
}
