package mirror

import "testing"

// Minor versions of PostgreSQL before May 2025 can go on to take such a table for unpublished.
// The mirror starts a new stream after the copy, which ends that.
func TestTablePublishedDuringAWrite(t *testing.T) {
	p := startPair(t, oneTable, otherTable)
	p.follow("--tables", "t").Stop()
	writer := p.session()
	writer("BEGIN; UPDATE other SET n = n + 1")
	p.launch("--tables", "t,other")
	p.await("SELECT count(*) FROM pg_publication_tables WHERE tablename = 'other'", "1")
	writer("UPDATE other SET n = n + 1; COMMIT")
	p.awaitState("other", "following")
	p.sql("UPDATE other SET n = n + 1")
	p.same("t", "other")
}

// The copy falls so far behind that it catches up in a round of its own, before the other tables pause.
func TestAddedTableFallsFarBehind(t *testing.T) {
	p := startPair(t, oneTable, "CREATE TABLE late (id int PRIMARY KEY, s text); INSERT INTO late VALUES (0, 'the first row')")
	p.follow("--tables", "t").Stop()
	duringCopy := p.breakAt("the first row")
	m := p.launch("--tables", "t,late")
	duringCopy(func() {
		p.sql("UPDATE late SET s = ''; INSERT INTO late SELECT i, repeat('x', 1500) FROM generate_series(1, 15000) i", "UPDATE t SET n = 7")
	})
	stop := p.keepWriting(func() string { return "INSERT INTO late SELECT max(id) + 1 FROM late; UPDATE t SET n = n + 1" })
	p.awaitState("late", "following")
	stop()
	p.same("t", "late")
	expectCopies(t, m.Stderr.String(), "late")
}
