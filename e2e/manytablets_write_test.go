package e2e

import (
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/base/batchsize"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// valuesOf lists the rows (from) to (to).
func valuesOf(from, to int) string {
	var rows []string
	for id := from; id <= to; id++ {
		rows = append(rows, fmt.Sprintf("(%d)", id))
	}
	return strings.Join(rows, ", ")
}

// A worker admits 256 writes, and a write takes one place whatever its tablets.
func TestWritesToMoreTabletsThanAWorkerAdmitsWrites(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	expect := func(want string) {
		t.Helper()
		harness.ExpectAnswer(t, c, "SELECT count(*), sum(id), sum(v) FROM t", want)
	}
	harness.MustExec(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY, v BIGINT DEFAULT 1, w TEXT) PARTITION BY HASH (id) WITH (tablets = 264)")
	ingestSeries(t, c, "t", client.Append, 90_000, nil)
	harness.Refused(t, c, "INSERT INTO t (id) VALUES "+valuesOf(90_000, 93_000), "23505")
	harness.MustExec(t, c, "INSERT INTO t (id) VALUES "+valuesOf(89_001, 92_000)+" ON CONFLICT (id) DO UPDATE SET v = 2")
	expect("92000,4232046000,93000")
	harness.MustExec(t, c, "UPDATE t SET v = v + 1")
	expect("92000,4232046000,185000")
	harness.MustExec(t, c, "BEGIN")
	harness.MustExec(t, c, "DELETE FROM t WHERE id <= 80000")
	ingestSeries(t, c, "t", client.Append, 45_000, nil)
	harness.MustExec(t, c, "COMMIT")
	expect("57000,2044528500,70000")
	harness.MustExec(t, c, "TRUNCATE t")
	expect("0,,")
}

// One query compacts the small subtransactions of several tablets, whose row ids are alike.
func TestTransactionCompactsSeveralTablets(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, "CREATE TABLE t (id BIGINT PRIMARY KEY) PARTITION BY HASH (id) WITH (tablets = 6)")
	harness.MustExec(t, c, "BEGIN")
	count, sum := 0, 0
	for round := range batchsize.SmallSubtransactions + 2 {
		harness.MustExec(t, c, "INSERT INTO t VALUES "+valuesOf(100*round, 100*round+99))
		harness.MustExec(t, c, "DELETE FROM t WHERE id % 100 < 10")
		count, sum = count+90, sum+90*100*round+(10+99)*45
	}
	harness.MustExec(t, c, "COMMIT")
	harness.ExpectAnswer(t, c, "SELECT count(*), sum(id) FROM t", fmt.Sprintf("%d,%d", count, sum))
}
