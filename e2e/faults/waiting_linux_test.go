package faults

import (
	"testing"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// TestStatementsWithoutAnAlternativeWait has the faults that no healthy majority can hide. Statements are then slow, but
// they succeed.
func TestStatementsWithoutAnAlternativeWait(t *testing.T) {
	testtier.LongSequential(t)
	cases := map[string]func(*testing.T){"one replica": onlyReplicaIsSlow, "all disks": allDisksAreSlow}
	for _, name := range testtier.SelectParts(t, []string{"one replica", "all disks"}) {
		t.Run(name, cases[name])
	}
}

func onlyReplicaIsSlow(t *testing.T) {
	l := startLab(t, fault{prepare: useVolumes})
	harness.MustExec(t, l.admin, "CREATE TABLE t (id int PRIMARY KEY) WITH (tablets = 3, replicas = 1)")
	harness.ExpectRows(t, l.admin,
		"SELECT count(DISTINCT r.node_id) FROM skein.replicas r JOIN skein.tablets USING (tablet_id) WHERE table_name = 't'", "3")
	end := slowDownDisk(l)
	insertBeside(l, `Withdrawn: node 1\b`)
	end()
	l.awaitComplaint("Withdrawn", false)
}

func allDisksAreSlow(t *testing.T) {
	l := startLab(t, fault{prepare: useVolumes})
	harness.MustExec(t, l.admin, "CREATE TABLE t (id int PRIMARY KEY)")
	for i := range l.Workers {
		defer l.impair(i, slowScript("0.4"))()
	}
	insertBeside(l, "Stalled or very slow")
}

// insertBeside inserts rows into t until skein.health has a complaint, and once more afterwards.
func insertBeside(l *lab, complaint string) {
	const insert = "INSERT INTO t SELECT 30 * # + g FROM generate_series(1, 30) g"
	c := &clients{lab: l}
	s := c.open("inserts")
	c.repeat(s, insert, "SELECT count(*) = 30 * # FROM t => true")
	defer c.stop()
	l.awaitComplaint(complaint, true)
	c.stop()
	harness.NoError(l.T, s.run(numbered(insert, s.rounds.Load()+1)))
	harness.NoError(l.T, s.run(numbered("SELECT count(*) = 30 * # FROM t => true", s.rounds.Load()+1)))
}
