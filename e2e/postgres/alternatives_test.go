package postgres

import (
	"strings"
	"testing"
)

func TestMissingFeaturesNameAnAlternative(t *testing.T) {
	t.Parallel()
	conn := start(t).connect(t)
	mustExec(t, conn, "CREATE TABLE t (a int, b text)", "CREATE TABLE linked (id int PRIMARY KEY, next int REFERENCES linked)",
		"CREATE FUNCTION scripted(a int) RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN a; END'")
	for _, c := range []struct{ sql, code, hint string }{
		{"SELECT scripted(a) FROM t", "0A000", "LANGUAGE sql"},
		{"CREATE TRIGGER x BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()", "0A000", "generated column"},
		{"ALTER TABLE linked DISABLE TRIGGER ALL", "0A000", "SET CONSTRAINTS"},
		{"CREATE TABLE s (v tsvector)", "0A000", "ILIKE"},
		{"SELECT to_tsvector('english', b) FROM t", "42883", "ILIKE"},
		{"SELECT to_tsvector('english'::regconfig, b) FROM t", "0A000", "ILIKE"},
		{"SELECT b @@ 'x' FROM t", "42883", "ILIKE"},
		{"CREATE TEXT SEARCH CONFIGURATION x (COPY = english)", "0A000", "ILIKE"},
		{"CREATE DATABASE other", "0A000", "schema"},
		{"DROP DATABASE other", "0A000", "schema"},
		{"CREATE TABLE p (a int) PARTITION BY LIST (a)", "0A000", "skein mirror --once"},
		{"CREATE TABLE c PARTITION OF t FOR VALUES FROM (1) TO (2)", "0A000", "skein mirror --once"},
		{"ALTER TABLE ONLY t ATTACH PARTITION c FOR VALUES IN (1)", "0A000", "skein mirror --once"},
		{"CREATE TABLE i (a macaddr)", "0A000", "text"},
	} {
		_, err := query(t, conn, c.sql)
		if got := expectCode(t, err, c.code).Hint; !strings.Contains(got, c.hint) {
			t.Errorf("%s: the hint is %q, want one with %q", c.sql, got, c.hint)
		}
	}
}
