package mirror

import (
	"testing"

	"skein/e2e/internal/harness"
)

const (
	numericTables = `CREATE TABLE keyed (k numeric PRIMARY KEY, n numeric, wide numeric(50,10), list numeric[], price numeric(6,2));
		INSERT INTO keyed VALUES (1.0, 10.50, 1, '{1.50,NULL}', 1), (2, 1 / 3.0, 2, '{}', 2);
		CREATE TABLE bare (n numeric); ALTER TABLE bare REPLICA IDENTITY FULL; INSERT INTO bare VALUES (1), (1.0), (1.00), (1.00), (2 / 3.0)`
	beyondDecimals = `INSERT INTO keyed VALUES ('NaN', '-Infinity', 'NaN', '{1e-60,NaN}', 3), (1 / 3.0, 1e100, 1e39, NULL, 4);
		INSERT INTO bare VALUES ('NaN')`
)

func TestNumericsArriveExactly(t *testing.T) {
	p := startPair(t, numericTables, beyondDecimals)
	harness.MustExec(t, p.skein, "SET numeric_rules = postgresql")
	m := p.follow("--tables", "keyed,bare")
	for _, change := range []string{
		"UPDATE keyed SET k = k * 1.00, n = n / 7; DELETE FROM bare WHERE n::text IN ('1.0', 'NaN')",
		"DELETE FROM keyed WHERE k = 'NaN'; UPDATE bare SET n = n * 1.0",
		"ALTER TABLE keyed ALTER price TYPE numeric, ADD added numeric DEFAULT 2.50; UPDATE keyed SET price = 0.125 WHERE k = 2",
	} {
		p.sql(change)
		p.same("keyed", "bare")
	}
	p.settle("public")
	p.verify(0, nil, `"keyed": equal, 3 rows`, `"bare": equal, 4 rows`)
	expectCopies(t, m.Stderr.String(), "bare,keyed")
	harness.ExpectRows(t, p.skein, storedFormat, "4")
}

func TestNumericsOfAnEarlierMirror(t *testing.T) {
	u := startUpgrade(t, t.TempDir(), "mood,2")
	u.sql(numericTables)
	follow := func(program, copies string, flags ...string) {
		u.follower = harness.StartProgram(t, program, u.arguments(append(flags, "--tables", "t,parted,keyed,bare"))...)
		u.follower.AwaitLog(streaming)
		u.awaitState("keyed", "following")
		u.awaitState("bare", "following")
		u.sql("UPDATE keyed SET n = n + 0.10; UPDATE bare SET n = n + 0.10")
		u.settle("public")
		u.verify(0, nil, `"keyed": equal`, `"bare": equal`)
		u.follower.Stop()
		expectCopies(t, u.follower.Stderr.String(), copies)
	}
	follow(u.release, "bare,keyed")
	harness.MustExec(t, u.skein, "CALL skein.finalize_upgrade()")
	follow(harness.Binary, "")
	follow(u.release, "")
	u.sql(beyondDecimals)
	follow(harness.Binary, "bare,keyed,parted,t", "--recopy")
	follow(harness.Binary, "")
	harness.MustExec(t, u.skein, "SET numeric_rules = postgresql")
	u.same("keyed", "bare")
}
