package postgres

import (
	"slices"
	"strings"

	"skein/e2e/internal/interleave"
)

var matrixSetup = []string{
	"CREATE TABLE t (k int PRIMARY KEY, u int UNIQUE, v int)",
	"CREATE TABLE c (id int PRIMARY KEY, k int REFERENCES t ON DELETE CASCADE ON UPDATE CASCADE)",
	"INSERT INTO t VALUES (1, 1, 10), (2, 2, 20)",
}

// lockUse is a statement that takes a lock. Its # stands for the number of the session.
type lockUse struct{ name, sql string }

// differentPairs are the pairs of uses whose conflict differs from PostgreSQL's by design, in either order.
var differentPairs = map[[2]string]string{
	{"unique update", "child"}:                    "only the change of a referenced key excludes new children",
	{"SHARE MODE", "SHARE MODE"}:                  "one transaction at a time holds a table's write lock",
	{"SHARE MODE", "index"}:                       "one transaction at a time holds a table's write lock",
	{"SHARE MODE", "locking query"}:               "a locking query counts as a writer of its table",
	{"SHARE ROW EXCLUSIVE MODE", "locking query"}: "a locking query counts as a writer of its table",
}

// pairSchedules lets session 2 ask for a lock while session 1 holds one, for each pair of uses. Session 2 is in a
// transaction block if it needs one, and in every other schedule.
func pairSchedules(holders, askers []lockUse) (schedules []interleave.Schedule) {
	for _, holder := range holders {
		for _, asker := range askers {
			if differentPairs[[2]string{holder.name, asker.name}]+differentPairs[[2]string{asker.name, holder.name}] != "" {
				continue
			}
			held, asked := strings.ReplaceAll(holder.sql, "#", "1"), strings.ReplaceAll(asker.sql, "#", "2")
			steps := []interleave.Step{{Session: 1, SQL: "BEGIN"}, {Session: 1, SQL: held}, {Session: 2, SQL: asked}, {Session: 1, SQL: "COMMIT"}}
			if len(schedules)%2 == 0 || strings.HasPrefix(asked, "LOCK") {
				steps = append(slices.Insert(steps, 2, interleave.Step{Session: 2, SQL: "BEGIN"}), interleave.Step{Session: 2, SQL: "COMMIT"})
			}
			schedules = append(schedules, interleave.Schedule{Name: holder.name + " then " + asker.name, Setup: matrixSetup, Steps: steps})
		}
	}
	return schedules
}

// rowLockMatrix pairs all ways to lock one row.
func rowLockMatrix() []interleave.Schedule {
	uses := []lockUse{
		{"KEY SHARE", "SELECT k FROM t WHERE k = 1 FOR KEY SHARE"},
		{"SHARE", "SELECT k, v FROM t WHERE k = 1 FOR SHARE"},
		{"NO KEY UPDATE", "SELECT k, v FROM t WHERE k = 1 FOR NO KEY UPDATE"},
		{"FOR UPDATE", "SELECT k, v FROM t WHERE k = 1 FOR UPDATE"},
		{"update", "UPDATE t SET v = v + # WHERE k = 1"},
		{"key update", "UPDATE t SET k = 1# WHERE k = 1"},
		{"unique update", "UPDATE t SET u = 1# WHERE k = 1"},
		{"delete", "DELETE FROM t WHERE k = 1"},
		{"child", "INSERT INTO c VALUES (#, 1)"},
		{"false upsert", "INSERT INTO t VALUES (1, 2#, 0) ON CONFLICT (k) DO UPDATE SET v = 0 WHERE t.v < 0"},
		{"do nothing", "INSERT INTO t VALUES (1, 3#, 0) ON CONFLICT DO NOTHING"},
	}
	return pairSchedules(uses, uses)
}

// tableLockMatrix pairs the modes of LOCK TABLE with each other, and with the statements that lock the table.
// Skein takes no lock for the modes below SHARE, or refuses them.
func tableLockMatrix() []interleave.Schedule {
	var modes, probes []lockUse
	for _, mode := range []string{"SHARE MODE", "SHARE ROW EXCLUSIVE MODE", "EXCLUSIVE MODE", "ACCESS EXCLUSIVE MODE"} {
		modes = append(modes, lockUse{mode, "LOCK TABLE t IN " + mode})
		probes = append(probes, lockUse{mode, "LOCK TABLE t IN " + mode + " NOWAIT"})
	}
	statements := []lockUse{
		{"locking query", "SELECT k FROM t WHERE k = 1 FOR SHARE"},
		{"insert", "INSERT INTO t VALUES (3, 3, 30)"},
		{"update of no row", "UPDATE t SET v = 0 WHERE k = 9"},
		{"child", "INSERT INTO c VALUES (1, 1)"},
		{"truncate", "TRUNCATE t, c"},
	}
	definitions := []lockUse{{"index", "CREATE INDEX i ON t (v)"}, {"new column", "ALTER TABLE t ADD COLUMN x int"}}
	return slices.Concat(pairSchedules(modes, slices.Concat(modes, statements)), pairSchedules(slices.Concat(statements, definitions), probes))
}
