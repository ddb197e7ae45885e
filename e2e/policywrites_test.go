package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/e2e/internal/harness"
	"skein/internal/cli/client"
	"skein/internal/testing/testtier"
)

// numberRows returns one batch with BIGINT columns. Values has its rows one after the other.
func numberRows(names string, values ...int64) arrow.RecordBatch {
	var fields []arrow.Field
	for name := range strings.FieldsSeq(names) {
		fields = append(fields, arrow.Field{Name: name, Type: arrow.PrimitiveTypes.Int64})
	}
	b := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema(fields, nil))
	for i, v := range values {
		b.Field(i % len(fields)).(*array.Int64Builder).Append(v)
	}
	return b.NewRecordBatch()
}

// ingestDocs ingests pairs of an id and a team into the table doc.
func ingestDocs(t *testing.T, c *client.Client, conflict client.Conflict, values ...int64) error {
	batch := numberRows("id team", values...)
	rows, err := array.NewRecordReader(batch.Schema(), []arrow.RecordBatch{batch})
	harness.NoError(t, err)
	_, err = c.IngestOnConflict(harness.Context(t), client.Table{Name: "doc"}, client.Append, conflict, rows)
	return err
}

func expectWriteError(t *testing.T, err error, code, text string) {
	t.Helper()
	if harness.SQLState(err) != code || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

// teamDocs makes a table of which bob may use the rows of team 1. Row 2 is hidden from him.
const teamDocs = `CREATE TABLE member (team BIGINT, who TEXT); INSERT INTO member VALUES (1, 'bob'), (2, 'ann');
	CREATE TABLE doc (id BIGINT PRIMARY KEY, team BIGINT DEFAULT 2, n BIGINT DEFAULT 0) WITH (tablets = 3); INSERT INTO doc VALUES (1, 1), (2, 2);
	GRANT ALL ON doc, member TO bob; ALTER TABLE doc ENABLE ROW LEVEL SECURITY; CREATE POLICY teams ON doc USING (team = 1)`

const violatesPolicy = `new row violates row-level security policy for table "doc"`

func TestPoliciesHoldForLoads(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	ctx := harness.Context(t)
	harness.MustExec(t, g.ann, teamDocs)
	harness.MustExec(t, g.ann, "GRANT pg_read_server_files TO bob")
	good, bad := filepath.Join(g.files, "good.csv"), filepath.Join(g.files, "bad.csv")
	harness.NoError(t, os.WriteFile(good, []byte("id,team\n20,1\n21,1\n"), 0o600))
	harness.NoError(t, os.WriteFile(bad, []byte("id,team\n22,1\n23,2\n"), 0o600))
	load := func(file string, flags ...string) (string, int) {
		_, stderr, code := harness.Command(t, "", append(flags, file, "--table", "doc", "--addr", g.server.Flight, "--user", "bob", "--password-file", harness.PasswordFile(t, "b"))...)
		return stderr, code
	}
	for _, condition := range []string{"team = 1 AND now() > '2020-01-01'", "team IN (SELECT team FROM member WHERE who = current_user)"} {
		harness.MustExec(t, g.ann, "DELETE FROM doc WHERE id > 2; ALTER POLICY teams ON doc USING ("+condition+")")

		harness.NoError(t, ingestDocs(t, g.bob, client.FailOnConflict, 3, 1))
		harness.NoError(t, ingestDocs(t, g.bob, client.IgnoreOnConflict, 2, 1, 4, 1))
		expectWriteError(t, ingestDocs(t, g.bob, client.FailOnConflict, 5, 1, 6, 2), "42501", violatesPolicy)
		expectWriteError(t, ingestDocs(t, g.bob, client.IgnoreOnConflict, 1, 2), "42501", violatesPolicy)
		expectWriteError(t, ingestDocs(t, g.bob, client.ReplaceOnConflict, 2, 1), "0A000", "ON CONFLICT")
		expectWriteError(t, ingestDocs(t, g.bob, client.FailOnConflict, 2, 1), "23505", "The values are hidden")
		_, err := g.bob.Ingest(ctx, client.Table{Name: "doc"}, client.Append, idRow(7)) // The default of team violates the policy.
		expectWriteError(t, err, "42501", violatesPolicy)

		harness.Refused(t, g.bob, "COPY doc (id, team) FROM '"+bad+"' (HEADER)", "42501")
		harness.MustExec(t, g.bob, "COPY doc (id, team) FROM '"+bad+"' (HEADER) WHERE team = 1")
		harness.MustExec(t, g.bob, "DELETE FROM doc WHERE id = 22")
		for _, flags := range [][]string{{"load"}, {"load", "--workers", "2"}} {
			if stderr, code := load(bad, flags...); code == 0 || !strings.Contains(stderr, violatesPolicy) {
				t.Errorf("%v: exit code %d, %s", flags, code, stderr)
			}
		}
		if stderr, code := load(good, "load", "--workers", "2"); code != 0 {
			t.Error(stderr)
		}

		n, err := g.bob.ExecWith(ctx, "UPDATE doc SET n = $2 / (team - 2) WHERE id = $1", numberRows("a b", 2, 5, 3, 5, 4, 6))
		if err != nil || n != 2 {
			t.Errorf("several sets have changed %d rows, %v", n, err)
		}
		_, err = g.bob.ExecWith(ctx, "UPDATE doc SET team = $2 WHERE id = $1", numberRows("a b", 1, 1, 3, 2, 4, 1))
		expectWriteError(t, err, "42501", "parameter set 2 of 3")
		_, err = g.bob.ExecWith(ctx, "INSERT INTO doc VALUES ($1, $2)", numberRows("a b", 8, 1, 9, 2))
		expectWriteError(t, err, "42501", violatesPolicy)
		if n, err = g.bob.ExecWith(ctx, "DELETE FROM doc WHERE id = $1", numberRows("a", 2, 21)); err != nil || n != 1 {
			t.Errorf("several sets have deleted %d rows, %v", n, err)
		}
		harness.ExpectRows(t, g.ann, "SELECT string_agg(concat_ws(':', id, team, n), ' ' ORDER BY id) FROM doc", "1:1:0 2:2:0 3:1:-5 4:1:-6 20:1:0")
	}

	// Each parameter set sees the rows of the earlier ones.
	harness.MustExec(t, g.ann, "ALTER POLICY teams ON doc USING (team = 1); CREATE POLICY quota ON doc AS RESTRICTIVE FOR INSERT WITH CHECK ((SELECT count(*) FROM doc) < 5)")
	_, err := g.bob.ExecWith(ctx, "INSERT INTO doc VALUES ($1, 1)", numberRows("a", 30, 31))
	expectWriteError(t, err, "42501", `policy "quota" for table "doc" (parameter set 2 of 2`)

	harness.MustExec(t, g.ann, "GRANT USAGE ON SCHEMA s TO bob; GRANT INSERT ON s.t TO bob; ALTER TABLE s.t ENABLE ROW LEVEL SECURITY; CREATE POLICY small ON s.t WITH CHECK (id < 100)")
	harness.NoError(t, g.putToPath(99))
	if err := g.putToPath(100); !isDenied(err) {
		t.Errorf("DoPut of a row that the policy refuses: %v", err)
	}
}

// The detail of a violated constraint shows only values that the role may see.
func TestViolationsHideValues(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	c := harness.Dial(t, server.Flight)
	harness.MustExec(t, c, `CREATE ROLE bob; REVOKE pg_all_access FROM PUBLIC;
		CREATE TABLE cols (id INT PRIMARY KEY, a INT CHECK (a > 0), secret INT, CHECK (a < secret), UNIQUE (a, secret));
		INSERT INTO cols VALUES (1, 1, 7001), (2, 2, 7001); GRANT SELECT (id), INSERT (id), UPDATE (a) ON cols TO bob;
		CREATE TABLE parent (id INT PRIMARY KEY); INSERT INTO parent VALUES (1), (2), (3); GRANT ALL ON parent TO bob;
		CREATE TABLE child (id INT PRIMARY KEY, p INT REFERENCES parent ON UPDATE CASCADE ON DELETE CASCADE, secret INT, CHECK (p < secret));
		INSERT INTO child VALUES (7002, 1, 7001), (7003, 2, 7001); ALTER TABLE child OWNER TO bob;
		ALTER TABLE child ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY adds ON child FOR INSERT WITH CHECK (true);
		CREATE TABLE leaf (c INT REFERENCES child); INSERT INTO leaf VALUES (7002); GRANT ALL ON leaf TO bob`)
	harness.MustExec(t, c, "SET ROLE bob")
	const hidden = "The values are hidden"
	for _, test := range [][3]string{
		{"INSERT INTO cols (id) VALUES (1)", "23505", "Key (id)=(1)"},
		{"UPDATE cols SET a = -3", "23514", "a = -3"},
		{"UPDATE cols SET a = 9000", "23514", hidden},
		{"UPDATE cols SET a = 1", "23505", hidden},
		{"WITH one AS (UPDATE cols SET a = 9000) INSERT INTO parent VALUES (9)", "23514", hidden},
		{"INSERT INTO parent VALUES (1)", "23505", "Key (id)=(1)"},
		{"UPDATE parent SET id = 9000 WHERE id = 1", "23514", hidden},
		{"DELETE FROM parent WHERE id = 1", "23503", hidden},
		{"INSERT INTO child VALUES (7002, 1, 5)", "23505", hidden},
		{"INSERT INTO leaf VALUES (5)", "23503", "Key (c)=(5)"},
		{"CREATE UNIQUE INDEX ON child (secret)", "23505", hidden},
		{"ALTER TABLE child ADD FOREIGN KEY (secret) REFERENCES parent", "23503", hidden},
		{"ALTER TABLE child ALTER secret TYPE BIGINT USING p - 1", "23514", hidden},
	} {
		_, err := c.Exec(harness.Context(t), test[0])
		if harness.SQLState(err) != test[1] || !strings.Contains(err.Error(), test[2]) || strings.Contains(err.Error(), "700") {
			t.Errorf("%s: %v, want %s with %q", test[0], err, test[1], test[2])
		}
	}

	// The keys of a large write are checked where they are staged.
	harness.MustExec(t, harness.Dial(t, server.Flight), "INSERT INTO child (id) VALUES (70000)")
	harness.MustExec(t, c, "RESET ROLE; BEGIN; SET LOCAL ROLE bob")
	_, err := c.Exec(harness.Context(t), "INSERT INTO child (id) SELECT i FROM generate_series(10000, 110000) i")
	expectWriteError(t, err, "23505", hidden)
}

func TestHiddenRowsExpire(t *testing.T) {
	t.Parallel()
	c := harness.Dial(t, harness.StartDev(t, ":memory:").Flight)
	harness.MustExec(t, c, `CREATE ROLE bob; CREATE TABLE t (id INT, at TIMESTAMPTZ); INSERT INTO t VALUES (1, '2020-01-01'), (2, now());
		ALTER TABLE t OWNER TO bob; ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY`)
	for _, statement := range []string{"SET ROLE bob", "ALTER TABLE t SET (ttl = '1 day')", "RESET ROLE"} {
		harness.MustExec(t, c, statement)
	}
	harness.Until(t, c, "SELECT id FROM t", "2")
}

func TestPoliciesHoldForWritesOnCluster(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartClusterOf(t, 3, 2)
	owner, other, bob := harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[0]), harness.Dial(t, cluster.Flights[1])
	harness.AwaitNodes(t, owner, 3)
	harness.MustExec(t, owner, "CREATE ROLE bob; REVOKE pg_all_access FROM PUBLIC")
	harness.MustExec(t, owner, teamDocs)
	harness.MustExec(t, bob, "SET ROLE bob")

	// A policy holds at once on another gateway, which has the statements in its cache.
	for round := range 6 {
		team := int64(1 + round%2)
		harness.MustExec(t, owner, fmt.Sprintf("DELETE FROM doc WHERE id > 2; ALTER POLICY teams ON doc USING (team = %d)", 3-team))
		harness.Refused(t, bob, fmt.Sprintf("INSERT INTO doc VALUES (3, %d)", team), "42501")
		expectWriteError(t, ingestDocs(t, bob, client.FailOnConflict, 4, team), "42501", violatesPolicy)
		harness.MustExec(t, bob, fmt.Sprintf("INSERT INTO doc VALUES (3, %d)", 3-team))
	}

	// Large writes, with the changed columns only.
	for _, condition := range []string{"team = 1 AND n < id", "team IN (SELECT team FROM member WHERE who = current_user) AND n < id"} {
		harness.MustExec(t, owner, "DELETE FROM doc WHERE id > 2; UPDATE doc SET n = 0; ALTER POLICY teams ON doc USING ("+condition+")")
		harness.Refused(t, bob, "INSERT INTO doc SELECT i, 1 + i / 100000 FROM generate_series(3, 100000) i", "42501")
		harness.MustExec(t, bob, "INSERT INTO doc SELECT i, 1 FROM generate_series(3, 100000) i")
		harness.Refused(t, bob, "UPDATE doc SET n = CASE WHEN id = 99999 THEN id ELSE 0 END", "42501")
		harness.MustExec(t, bob, "UPDATE doc SET n = -1")
		harness.ExpectRows(t, owner, "SELECT count(*) || ' ' || sum(n) FROM doc", "100000 -99999")
	}
	if shared, copied := sharedRows(t, cluster.Healths[:3]...); shared+copied == 0 {
		t.Error("no UPDATE has sent its changed columns only")
	}

	// A statement that has waited for a row leaves it alone if it has become hidden.
	harness.MustExec(t, other, "BEGIN")
	harness.MustExec(t, other, "UPDATE doc SET team = 2 WHERE id = 5")
	changed := make(chan string, 1)
	go func() {
		n, err := bob.Exec(harness.Context(t), "UPDATE doc SET n = -7 WHERE id IN (5, 6)")
		changed <- fmt.Sprint(n, err)
	}()
	harness.Until(t, harness.Dial(t, cluster.Flights[1]), "SELECT state FROM skein.transactions", "waiting")
	harness.MustExec(t, other, "COMMIT")
	if got := <-changed; got != "1 <nil>" {
		t.Errorf("after the wait: %s", got)
	}
	harness.ExpectRows(t, owner, "SELECT id FROM doc WHERE n = -7", "6")
}
