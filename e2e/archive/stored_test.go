package archive

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/e2e/internal/harness"
	"skein/internal/proto/archiveproto"
	"skein/internal/testing/testtier"
)

// holdFrom polls like a follower that is at a moment, and that needs the history from hold.
func holdFrom(db *database, after, hold int64) (upTo int64) {
	db.t.Helper()
	body, err := json.Marshal(archiveproto.Request{Follower: "test", After: after, Hold: hold})
	harness.NoError(db.t, err)
	body, err = db.sql.ActionWith(harness.Context(db.t), archiveproto.ActionPoll, body)
	harness.NoError(db.t, err)
	var reply archiveproto.Reply
	harness.NoError(db.t, json.Unmarshal(body, &reply))
	return reply.UpTo
}

func selectf(db *database, format string, args ...any) []string {
	db.t.Helper()
	query := fmt.Sprintf(format, args...)
	return retried(db.t, query, func(ctx context.Context) ([]string, error) { return harness.Query(ctx, db.sql, query) })
}

// tableState is what a plain query has shown of the table t at a moment.
type tableState struct {
	step  string
	at    moment
	table *catalog.Table
	rows  []string
}

func stateOfT(db *database, step string) tableState {
	table, _ := db.catalog().TableNamed("public", "t")
	return tableState{step, db.now(), table, selectf(db, "SELECT * FROM t")}
}

// addedDefault is the default of every added column.
const addedDefault = "7"

// columnsAs returns the select list with which the rows of s have the columns of a later state.
func (s tableState) columnsAs(later tableState) string {
	var list []string
	for i := range later.table.Columns {
		if id := later.table.ColumnID(i); s.table.ColumnByID(id) >= 0 {
			list = append(list, fmt.Sprint("c", id))
		} else {
			list = append(list, addedDefault)
		}
	}
	return strings.Join(list, ", ")
}

// checkStored compares the stored rows and changes with each state.
func checkStored(db *database, states []tableState) {
	for i, s := range states {
		same := func(what string, want, got []string) {
			if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
				db.t.Fatalf("%s after step %d, %s:\n%s", what, i, s.step, diff)
			}
		}
		rowsOf := func(of tableState) []string {
			return selectf(db, "SELECT %s FROM skein.stored_rows(%d, %d)", of.columnsAs(s), of.table.ID, of.at)
		}
		same("the rows", s.rows, rowsOf(s))
		for _, from := range states[max(i-2, 0):i] {
			if from.table.ID != s.table.ID || !from.table.Columns[1].SameLabels(s.table.Columns[1]) {
				continue
			}
			changed := func(kind string) []string {
				return selectf(db, "SELECT %s FROM skein.stored_changes(%d, %d, %d) WHERE _change = '%s'", s.columnsAs(s), s.table.ID, from.at, s.at, kind)
			}
			same("the changes", append(changed("delete"), s.rows...), append(changed("insert"), rowsOf(from)...))
		}
	}
}

// storedSteps change the table t. # stands for a number that no other step has.
var storedSteps = []string{
	"TRUNCATE t",
	"VACUUM",
	"ALTER TABLE t ADD a# int DEFAULT " + addedDefault + "; ALTER TABLE t ALTER a# SET DEFAULT 8",
	"BEGIN; ALTER TABLE t DROP x; ALTER TABLE t ADD x int DEFAULT " + addedDefault + "; UPDATE t SET x = # WHERE k % 5 = 0; COMMIT",
	"ALTER TABLE t ALTER x TYPE bigint USING x + 1",
	"ALTER TABLE t ALTER s TYPE varchar(1#)",
	"ALTER TYPE mood RENAME VALUE 'ok' TO 'was #'; ALTER TYPE mood ADD VALUE 'ok'",
	"CREATE OR REPLACE TABLE t AS SELECT * FROM t",
	"CREATE TABLE next AS SELECT * FROM t; ALTER TABLE t RENAME TO last; ALTER TABLE next RENAME TO t; DROP TABLE last",
	"split", "move", "restart",
}

func runStoredStep(db *database, step string) {
	tablets := func() []string {
		return selectf(db, "SELECT tablet_id FROM skein.tablets WHERE table_name = 't' ORDER BY bucket_low, row_count DESC")
	}
	switch {
	case step == "split":
		before := tablets()
		db.exec("CALL skein.split_tablet("+before[0]+")", "UPDATE t SET x = 1 WHERE k % 7 = 0")
		halves := slices.DeleteFunc(tablets(), func(id string) bool { return slices.Contains(before, id) })
		db.exec("CALL skein.merge_tablets(" + strings.Join(halves, ", ") + ")")
	case step == "move":
		moves := selectf(db, `SELECT r.tablet_id, r.node_id, n.node_id FROM skein.replicas r, skein.nodes n
			WHERE r.tablet_id = %s AND n.node_id NOT IN (SELECT node_id FROM skein.replicas WHERE tablet_id = r.tablet_id) LIMIT 1`, tablets()[0])
		for _, move := range moves {
			db.exec("CALL skein.move_replica(" + move + ")")
		}
	case step == "restart":
		db.crashGateway()
	case strings.HasPrefix(step, "BEGIN"):
		db.exec(step)
	default:
		db.exec(strings.Split(step, "; ")...)
	}
}

// testStoredHistory changes a table that has no retention, so only the hold keeps its history.
func testStoredHistory(db *database, rounds int) {
	db.exec("CALL skein.set_setting('history_retention', '0')", "CREATE TYPE mood AS ENUM ('sad', 'ok')",
		"CREATE TABLE t (k int PRIMARY KEY, m mood, f float8, s varchar(9), x int) WITH (tablets = 2, replicas = 1)")
	began := holdFrom(db, 0, 0)
	states, steps := []tableState{stateOfT(db, "the start")}, []string{"split", "move"}
	random := rand.New(rand.NewPCG(1, uint64(rounds)))
	for range rounds {
		for _, i := range random.Perm(len(storedSteps)) {
			steps = append(steps, storedSteps[i])
		}
	}
	for n, step := range steps {
		write := fmt.Sprintf(`INSERT INTO t (k, m, f, s) SELECT %d + range, 'ok', (ARRAY['-0', 'NaN', '0.1', NULL])[range %% 4 + 1]::float8, range::text FROM range(%d);
			UPDATE t SET f = -f WHERE k %% 11 = %d; DELETE FROM t WHERE k %% 3 = %d`, 1000*n, 30+random.IntN(400), n%11, n%3)
		for _, step := range []string{write, strings.ReplaceAll(step, "#", fmt.Sprint(n))} {
			runStoredStep(db, step)
			states = append(states, stateOfT(db, step))
		}
	}
	db.exec("DROP TABLE t", "ALTER TYPE mood RENAME VALUE 'ok' TO 'late'", "DROP TYPE mood", "VACUUM")
	checkStored(db, states)
	last := states[len(states)-1]
	harness.Refused(db.t, db.sql, fmt.Sprintf("SELECT * FROM t AS OF SYSTEM TIME '%s'", last.at), "42P01")
	harness.Refused(db.t, db.sql, "UNDROP TABLE t", "42P01")
	harness.ExpectRows(db.t, db.sql, fmt.Sprint("SELECT state FROM skein.table_history WHERE oldest_time IS NULL AND NOT can_undrop AND table_id = ", last.table.ID), "dropped")

	holdFrom(db, began, -1)
	harness.Eventually(db.t, "the end of the history", func(ctx context.Context) error {
		_, err := harness.Query(ctx, db.sql, fmt.Sprintf("SELECT c1 FROM skein.stored_rows(%d, %d)", last.table.ID, last.at))
		return harness.ContainsAll(harness.SQLState(err), "55000")
	})
}

func TestStoredHistory(t *testing.T) {
	t.Parallel()
	testStoredHistory(startNode(t), 1)
}

func TestStoredHistoryInCluster(t *testing.T) {
	testtier.Long(t)
	testStoredHistory(startCluster(t), 3)
}

func TestStoredChangesKeepRowOrder(t *testing.T) {
	t.Parallel()
	db := startNode(t)
	db.exec("CREATE TABLE t (n bigint)")
	start, rows := stateOfT(db, ""), 0
	for _, n := range []int{3, 5000, 1, 100, 300_000, 2, 200, 1} {
		db.exec(fmt.Sprintf("INSERT INTO t SELECT * FROM range(%d, %d)", rows, rows+n))
		rows += n
	}
	end := db.now()
	fullest := selectf(db, "SELECT tablet FROM skein.stored_rows(%d) GROUP BY 1 ORDER BY count(*) DESC", start.table.ID)[0]
	for _, step := range []string{"ANALYZE t", "CALL skein.split_tablet(" + fullest + ")", "TRUNCATE t", "DROP TABLE t"} {
		db.exec(step)
		for _, call := range []string{fmt.Sprintf("rows(%d, %d)", start.table.ID, end), fmt.Sprintf("changes(%d, %d, %d)", start.table.ID, start.at, end)} {
			harness.ExpectRows(t, db.sql, "SELECT count(*) FROM (SELECT c1, row_number() OVER () n FROM skein.stored_"+call+") r WHERE n = c1 + 1", fmt.Sprint(rows))
		}
	}
}

func TestVacuumWaitsForTheFollower(t *testing.T) {
	t.Parallel()
	db, place := startNode(t), newFolder(t)
	db.exec("CREATE TABLE t AS SELECT range n FROM range(100)", "CREATE MATERIALIZED VIEW v WITH (history_retention = '0') AS SELECT sum(n) FROM t")
	f := place.follow(db)
	before := db.now()
	db.exec("DELETE FROM t WHERE n < 50; VACUUM t; REFRESH MATERIALIZED VIEW v; REFRESH MATERIALIZED VIEW v; CREATE TABLE brief AS SELECT 1 n; DROP TABLE brief; VACUUM brief")
	harness.Refused(t, db.sql, fmt.Sprintf("SELECT * FROM t AS OF SYSTEM TIME '%s'", before), "55000")
	harness.Refused(t, db.sql, "UNDROP TABLE brief", "42P01")
	if f.awaitCovered(db.now()); f.metric("gaps_total") != 0 {
		t.Fatal(f.Stderr.String())
	}
}

// Definitions commit ahead of the clocks, and the writer uses each new column as soon as it can.
func TestWritesCommitAboveTheirDefinition(t *testing.T) {
	testtier.Long(t)
	db := startCluster(t)
	db.exec("CREATE TABLE t (n int) WITH (tablets = 1)")
	start, writer := db.now(), harness.Dial(t, db.address)
	for i := range 12 {
		writes, ctx := errgroup.WithContext(harness.Context(t))
		writes.Go(func() error {
			for {
				_, err := writer.Exec(ctx, fmt.Sprintf("INSERT INTO t (n, a%d) VALUES (%[1]d, 1)", i))
				if code := harness.SQLState(err); code != "42703" && code != "40001" {
					return err
				}
			}
		})
		db.exec(fmt.Sprintf("ALTER TABLE t ADD a%d int", i))
		harness.NoError(t, writes.Wait())
		at := db.moments("_commit_time", fmt.Sprintf("FROM changes('t', '%s') WHERE n = %d", start, i))[0]
		harness.ExpectRows(t, db.sql, fmt.Sprintf("SELECT a%d FROM t AS OF SYSTEM TIME '%s' WHERE n = %[1]d", i, at), "1")
	}
}
