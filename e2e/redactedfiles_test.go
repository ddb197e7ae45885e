package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"skein/e2e/internal/harness"
)

// toldOverPostgres returns the notices and the error of a request.
func toldOverPostgres(t *testing.T, address, user, password, request string) string {
	t.Helper()
	config, err := pgconn.ParseConfig(fmt.Sprintf("postgresql://%s:%s@%s/skein?sslmode=disable", user, password, address))
	harness.NoError(t, err)
	var told []any
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { told = append(told, n.Message) }
	conn, err := pgconn.ConnectConfig(harness.Context(t), config)
	harness.NoError(t, err)
	defer conn.Close(context.Background())
	if err := conn.Exec(harness.Context(t), request).Close(); err != nil {
		told = append(told, fmt.Sprintf("%#v", err))
	}
	return fmt.Sprint(told...)
}

// told returns the notices and the error of a statement.
func (q fileQueries) told(statement string) string {
	r, err := q.c.Run(harness.Context(q.T), statement)
	if err != nil {
		return err.Error()
	}
	defer r.Close()
	for r.Schema() != nil {
		if batch, err := r.Next(); err != nil {
			return err.Error()
		} else if batch == nil {
			break
		}
	}
	return strings.Join(r.Notices(), "\n")
}

func TestViewsQuoteNoFileToARoleThatMayNotReadIt(t *testing.T) {
	t.Parallel()
	g := startGuarded(t, "--postgres", "127.0.0.1:0")
	put, ann, bob := putIn(t, g.files), fileQueries{t, g.ann}, fileQueries{t, g.bob}
	harness.MustExec(t, g.ann, "GRANT CREATE ON SCHEMA public TO bob")
	const hidden = "0099887766"
	replace := func(name, text string) func() { return func() { put(name, []byte(text)) } }
	damage := func(pattern, from, to string) func() {
		return func() {
			paths, _ := filepath.Glob(filepath.Join(g.files, pattern))
			for _, path := range paths {
				text, err := os.ReadFile(path)
				harness.NoError(t, err)
				harness.NoError(t, os.WriteFile(path, bytes.ReplaceAll(text, []byte(from), []byte(to)), 0o600))
			}
		}
	}
	put("notice.csv", []byte("who;n\nbob;1\ncy;"+hidden+"\n"))
	put("late.csv", []byte("who,n\nbob,1\ncy,x"+hidden+"\n"))
	put("late.json", []byte(`{"who": "bob", "n": 1}`+"\n"+`{"who": "cy", "n": "x`+hidden+`"}`+"\n"))
	put("header.csv", []byte("who,x0099887765\nbob,1\n"))
	harness.MustExec(t, g.ann, `COPY (VALUES ('bob', '1'), ('cy', 'x`+hidden+`')) TO 'cast.parquet';
		COPY (SELECT 'bob' AS who, 1 AS n) TO 'lake' (FORMAT iceberg); COPY (SELECT 'bob' AS who, 1 AS n) TO 'list' (FORMAT iceberg);
		COPY (SELECT 'bob' AS who, '1' AS n UNION ALL SELECT 'cy', 'x`+hidden+`') TO 'book.xlsx'`)
	for i, c := range []struct {
		query  string
		change func() // of the files, after the view is made
	}{
		{query: "SELECT who FROM read_csv('notice.csv')"},
		{query: "SELECT who, n FROM read_csv('late.csv', types => 'n int')"},
		{query: "SELECT who, n FROM read_json('late.json', types => 'n int')"},
		{query: "SELECT who, n FROM read_xlsx('book.xlsx', types => 'n int')"},
		{query: "SELECT who FROM read_parquet('cast.parquet') p (who, n) WHERE n::int > 0 OR who = 'bob'"},
		{query: "SELECT who FROM read_csv('late.csv', types => 'n text') WHERE who = 'bob' OR n::regclass IS NOT NULL"},
		{query: "SELECT who FROM read_csv('late.csv', types => 'n text') WHERE who = 'bob' OR n::regtype IS NOT NULL"},
		{"SELECT who, x0099887765 AS n FROM read_csv('header.csv')", replace("header.csv", "who,x"+hidden+"\nbob,1\n")},
		{"SELECT who FROM read_iceberg('lake')", damage("lake/metadata/*.json", `"string"`, `"x`+hidden+`"`)},
		{"SELECT who FROM read_iceberg('list')", damage("list/metadata/*.json", `snap-`, hidden)},
	} {
		harness.MustExec(t, g.ann, fmt.Sprintf(`CREATE VIEW v%[1]d AS %[2]s; CREATE VIEW own%[1]d WITH (security_barrier) AS SELECT * FROM v%[1]d WHERE who >= '';
			CREATE FUNCTION f%[1]d() RETURNS text RETURN (SELECT min(o::text) FROM own%[1]d o); CREATE TABLE t%[1]d AS SELECT 'bob' AS who;
			ALTER TABLE t%[1]d ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t%[1]d USING (who < (SELECT max(o::text) FROM own%[1]d o));
			GRANT SELECT ON own%[1]d, t%[1]d TO bob`, i, c.query))
		if c.change != nil {
			c.change()
		}
		full := ann.told(fmt.Sprint("TABLE own", i))
		if !strings.Contains(full, hidden) {
			t.Errorf("%s: its owner is told %q", c.query, full)
		}
		for _, format := range []string{"TABLE own%d", "SELECT f%d()", "TABLE t%d", "CREATE OR REPLACE TABLE copied AS TABLE own%d", "EXPLAIN ANALYZE TABLE own%d"} {
			statement := fmt.Sprintf(format, i)
			for _, told := range []string{bob.told(statement), toldOverPostgres(t, g.server.Postgres, "bob", "b", statement)} {
				if strings.Contains(told, hidden) || !strings.HasPrefix(statement, "EXPLAIN") && !strings.Contains(told, harness.SQLState(fmt.Errorf("%s", full))) {
					t.Errorf("%s, through %s: the reader is told %q, and the owner %q", c.query, statement, told, full)
				}
			}
		}
	}
	// The store refuses a link that leaves the roots, and names its path.
	put("linked/who=bob/a.csv", []byte("n\n1\n"))
	put("linked/who="+hidden+"/a.csv", []byte("n\n2\n"))
	harness.MustExec(t, g.ann, "CREATE VIEW everybody AS SELECT who, n FROM read_csv('linked/*/a.csv'); GRANT SELECT ON everybody TO bob")
	planned, err := g.flight.Execute(g.ctx, "TABLE everybody")
	harness.NoError(t, err)
	link, outside := filepath.Join(g.files, "linked", "who="+hidden, "a.csv"), filepath.Join(t.TempDir(), "a.csv")
	harness.NoError(t, os.Rename(link, outside))
	harness.NoError(t, os.Symlink(outside, link))
	if err := g.fetch(planned, nil); harness.SQLState(err) != "42501" || strings.Contains(err.Error(), hidden) {
		t.Errorf("a file that a worker may not open: %v", err)
	}
	bob.fails("SELECT who::int FROM own0", "22P02", "pg_read_server_files")
	bob.fails("SELECT 1 / (length(who) - 3) FROM own0", "22012", "division by zero")
	bob.fails("SELECT whom FROM own0", "42703", "whom")
	if history := bob.rows("SELECT * FROM skein.recent_queries"); strings.Contains(history, hidden) || !strings.Contains(history, "may quote them") {
		t.Errorf("the history has %s", history)
	}

	// The client of a direct endpoint would get the errors of the workers.
	g.setDirect(true)
	info, err := g.flight.Execute(g.ctx, "TABLE own1")
	if err = g.fetch(info, err); err == nil || strings.Contains(err.Error(), hidden) || len(info.Endpoint[0].Location) > 0 {
		t.Errorf("with direct endpoints: %v", err)
	}
	harness.MustExec(t, g.ann, "GRANT pg_read_server_files TO bob")
	bob.notices("TABLE own0", hidden)
	bob.fails("TABLE own1", "22P02", hidden)
}
