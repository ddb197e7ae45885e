package consume

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
	"skein/sqlstate"
)

// asFeeder lets a role that the policies restrict feed the table t.
var asFeeder = []string{"CREATE USER boss SUPERUSER PASSWORD '" + password + "'", "CREATE USER feeder PASSWORD '" + password + "'"}

// login restarts the server with users, and returns the flags of feeder.
func (r *rig) login() []string {
	r.server.Stop()
	r.startSkein("--auth", "users")
	r.skein = r.dial("boss")
	return []string{"--user", "feeder", "--password-file", harness.PasswordFile(r.t, password)}
}

func TestErrorsOfRowsWhateverTheirCode(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--add-columns", "--upsert"} {
		t.Run(mode, func(t *testing.T) {
			r := start(t, 1, append(asFeeder,
				"CREATE DOMAIN dated AS text CHECK (VALUE::date > '2000-01-01')",
				"CREATE FUNCTION day_of(text) RETURNS date IMMUTABLE LANGUAGE sql AS 'SELECT $1::date'",
				"CREATE TABLE allowed AS SELECT 1 AS n",
				`CREATE TABLE t (id int PRIMARY KEY, due text, day date GENERATED ALWAYS AS (due::date) STORED, checked text CHECK (checked::date > '2000-01-01'),
					called text CHECK (day_of(called) > '2000-01-01'), indexed text, partial text, secured text, joined text, w dated)`,
				"CREATE INDEX ON t ((indexed::date))", "CREATE UNIQUE INDEX ON t (id) WHERE partial::date > '2000-01-01'",
				"ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY reads ON t USING (true) WITH CHECK (secured IS NULL OR secured::date > '2000-01-01')",
				"CREATE POLICY sub ON t AS RESTRICTIVE FOR INSERT WITH CHECK (coalesce(extract(day FROM joined::date), 1) IN (SELECT n FROM allowed))")...)
			bad := []string{`"due":"tomorrow"`, `"checked":"tomorrow"`, `"called":"tomorrow"`, `"indexed":"tomorrow"`, `"partial":"tomorrow"`, `"secured":"tomorrow"`, `"joined":"tomorrow"`, `"w":"tomorrow"`}
			var want []string
			for i, field := range bad {
				r.send(fmt.Sprintf(`{"id":%d,%s}`, -1-i, field), fmt.Sprintf(`{"id":%d}`, i))
				want = append(want, fmt.Sprint(2*i))
			}
			r.consume(append(r.login(), mode)...)
			r.await("SELECT record_offset FROM t_rejects ORDER BY 1", want...)
			r.await("SELECT count(*), min(id) FROM t", fmt.Sprint(len(bad), ",0"))
			harness.ExpectRows(t, r.skein, "SELECT DISTINCT sqlstate FROM t_rejects", "0A000")
		})
	}
}

func TestErrorsOfEveryRowStopTheConsumer(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		code  string
		setup []string
	}{
		"sequence":        {"2200H", []string{"CREATE SEQUENCE s MAXVALUE 2", "SELECT nextval('s'), nextval('s')", "CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT nextval('s'))"}},
		"missing setting": {"42704", []string{"CREATE TABLE t (id int PRIMARY KEY, n text DEFAULT current_setting('app.n'))"}},
		"policy":          {"42704", []string{"CREATE TABLE t (id int PRIMARY KEY)", "ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY p ON t USING (true) WITH CHECK (id = current_setting('app.n')::int)"}},
		"bad policy":      {"22P02", []string{"CREATE TABLE t (id int PRIMARY KEY)", "ALTER TABLE t ENABLE ROW LEVEL SECURITY", "CREATE POLICY p ON t USING (true) WITH CHECK (id = current_setting('TimeZone')::int)"}},
	} {
		t.Run(name, func(t *testing.T) {
			r := start(t, 1, append(c.setup, asFeeder...)...)
			r.sendIDs(3)
			feeder := r.login()
			r.consume(feeder...).AwaitRefusal(c.code)
			r.consume(append(feeder, "--upsert")...).AwaitRefusal(c.code)
			harness.ExpectRows(t, r.skein, "SELECT count(*) FROM t_rejects", "0")
		})
	}
}

// The workers of a cluster raise some of these errors.
func TestFieldsOfErrors(t *testing.T) {
	t.Parallel()
	cluster := harness.StartClusterOf(t, 1, 1)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	for _, statement := range []string{
		"CREATE TABLE p (id int PRIMARY KEY, n int CONSTRAINT positive CHECK (n > 0), u int CONSTRAINT once UNIQUE, due text, day date GENERATED ALWAYS AS (due::date) STORED)",
		"CREATE TABLE c (id int NOT NULL CONSTRAINT parent REFERENCES p)", "INSERT INTO p (id, u) VALUES (1, 1)", "INSERT INTO c VALUES (1)",
	} {
		harness.MustExec(t, c, statement)
	}
	for statement, want := range map[string]string{
		"INSERT INTO p (id) VALUES (1)":                                   "true unique {p  p_pkey}",
		"INSERT INTO p (id) SELECT n FROM generate_series(1, 200000) n":   "true unique {p  p_pkey}",
		"INSERT INTO p (id, u) VALUES (2, 1)":                             "true unique {p  once}",
		"INSERT INTO p (id, n) SELECT id + 1, 0 FROM p":                   "true check {p  positive}",
		"INSERT INTO p (id, due) SELECT id + 1, 'tomorrow' FROM p":        "true generated_expression {p  }",
		"UPDATE p SET n = extract(day FROM repeat('tomorrow', id)::date)": "true value {  }",
		"INSERT INTO c VALUES (NULL)":                                     "true not_null {c id }",
		"INSERT INTO c VALUES (2)":                                        "true missing_parent {c  parent}",
		"DELETE FROM p":                                                   "true still_referenced {c  parent}",
		"INSERT INTO missing VALUES (1)":                                  "false  {  }",
		"SET statement_timeout = 'soon'":                                  "false  {  }",
	} {
		_, err := c.Exec(harness.Context(t), statement)
		e, ok := errors.AsType[*sqlstate.Error](err)
		if !ok {
			t.Errorf("%s: %v", statement, err)
		} else if got := fmt.Sprintf("%v %s %v", e.OfRow, e.Reason, e.Object); got != want {
			t.Errorf("%s: %v has the fields %q, want %q", statement, err, got, want)
		}
	}
}

func TestHiddenValuesInAnyError(t *testing.T) {
	r := start(t, 1, append(asFeeder, "REVOKE pg_all_access FROM PUBLIC",
		"CREATE TABLE t (id int, secret text, day date GENERATED ALWAYS AS (CASE WHEN id > 0 THEN secret::date END) STORED)",
		"INSERT INTO t VALUES (0, 'tomorrow')", "GRANT UPDATE (id) ON t TO feeder")...)
	r.login()
	_, err := r.dial("feeder").Exec(harness.Context(t), "UPDATE t SET id = 1")
	if !sqlstate.OfRow(err) || strings.Contains(err.Error(), "tomorrow") {
		t.Errorf("got %v", err)
	}
}
