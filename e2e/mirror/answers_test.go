package mirror

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"skein/e2e/internal/harness"
)

// expectWarning checks that one warning has a text.
func expectWarning(t *testing.T, m *harness.Process, text string) {
	t.Helper()
	harness.Eventually(t, "a warning", func(context.Context) error {
		return harness.ContainsAll(strings.Join(regexp.MustCompile("warning: .*").FindAllString(m.Stderr.String(), -1), "\n"), text)
	})
}

func TestSameAnswers(t *testing.T) {
	p := startPair(t, `CREATE TYPE level AS ENUM ('low', 'high'); CREATE TABLE t (code char(4) PRIMARY KEY, state char(8), tags char(3)[], l level);
		INSERT INTO t VALUES ('a', 'open', '{x}', 'low'), ('b', 'closed', '{y,NULL}', 'high'), (' c', '', NULL, NULL);
		CREATE TABLE bare AS TABLE t; ALTER TABLE bare REPLICA IDENTITY FULL`)
	m := p.follow("--tables", "t,bare")
	for _, change := range []string{
		"SELECT 1", "ALTER TYPE level ADD VALUE IF NOT EXISTS 'medium' BEFORE 'high'", "INSERT INTO @ VALUES ('d', 'open ', '{x}', 'medium')",
		"UPDATE @ SET state = 'open' WHERE code = 'b'; DELETE FROM @ WHERE code = ' c'",
	} {
		for _, table := range []string{"t", "bare"} {
			p.sql(strings.ReplaceAll(change, "@", table))
			for _, query := range []string{
				"SELECT count(*) FROM @ WHERE state = 'open'", "SELECT code || length(state) FROM @", "SELECT count(*) FROM @ WHERE 'x' = ANY (tags)",
				"SELECT string_agg(l::text, ' ' ORDER BY l) FROM @", "SELECT count(*) FROM @ WHERE l < 'high'",
			} {
				query = strings.ReplaceAll(query, "@", table)
				p.sameRows(query, query)
			}
		}
	}
	steady(t, m)
}

func TestWarningsAboutComparisons(t *testing.T) {
	p := startPair(t, "CREATE EXTENSION citext; CREATE TABLE t (id int PRIMARY KEY, login citext, peer inet, harmless bigint)")
	m := p.follow("--tables", "t")
	p.sql("ALTER TABLE t ADD email citext")
	for _, column := range []string{"login", "peer", "email"} {
		expectWarning(t, m, column)
		p.awaitState("t", "following", column)
	}
	if strings.Contains(m.Stderr.String(), "harmless") {
		t.Error("the mirror warns of a bigint")
	}
}

func TestPlainNumericIsRounded(t *testing.T) {
	p := startPair(t, otherTable, `CREATE TABLE t (id int PRIMARY KEY, share numeric); INSERT INTO t VALUES (1, 1 / 3.0), (2, -2 / 3.0), (3, 1 - 1e-30), (4, -1e-30), (5, 5e-20);
		CREATE TABLE bare AS TABLE t; ALTER TABLE bare REPLICA IDENTITY FULL`)
	for scale, copies := 19, "bare,other,t"; scale > 0; scale, copies = scale-15, "bare,t" {
		m := p.follow("--tables", "t,bare,other", "--numeric-scale", fmt.Sprint(scale))
		for _, table := range []string{"t", "bare"} {
			p.sql("UPDATE " + table + " SET share = share / 7 WHERE id < 3")
			p.sameRows(fmt.Sprintf("SELECT (id, round(share, %d))::text FROM %s", scale, table), "SELECT whole::text FROM "+table+" whole")
		}
		expectWarning(t, m, "share")
		p.settle("public")
		p.verify(0, nil, `"t": equal, 5 rows`, `"bare": equal, 5 rows`)
		expectCopies(t, m.Stderr.String(), copies)
		m.Stop()
	}
}

// Rounding could give two rows one key.
func TestNumericKeyIsNotRounded(t *testing.T) {
	p := startPair(t, "CREATE TABLE t (id numeric PRIMARY KEY); INSERT INTO t VALUES (1 / 3.0)")
	p.launch("--tables", "t", "--numeric-scale", "19").AwaitRefusal("does not fit")
	p.await("SELECT count(*) FROM pg_replication_slots", "0")
}

func TestViewsFollowEnums(t *testing.T) {
	const view = "CREATE VIEW v AS SELECT id FROM t WHERE m = 'a'"
	p := startPair(t, "CREATE TYPE mood AS ENUM ('a', 'b', 'c'); CREATE TABLE t (id int PRIMARY KEY, m mood); INSERT INTO t VALUES (1, 'a'), (2, 'b')", view)
	m := p.follow("--tables", "t")
	harness.MustExec(t, p.skein, view)
	for _, change := range []string{
		"ALTER TYPE mood RENAME VALUE 'a' TO 'z'",
		"ALTER TYPE mood RENAME VALUE 'b' TO 'x'; ALTER TYPE mood RENAME VALUE 'z' TO 'b'; ALTER TYPE mood RENAME VALUE 'x' TO 'z'",
		`DROP VIEW v; ALTER TYPE mood RENAME TO old; CREATE TYPE mood AS ENUM ('b', 'z'); ALTER TABLE t ALTER m TYPE mood USING m::text::mood; DROP TYPE old;
			CREATE VIEW v AS SELECT id FROM t WHERE m = 'b'`,
		"ALTER TYPE mood RENAME VALUE 'b' TO 'y'",
	} {
		p.sql(change, "INSERT INTO t SELECT max(id) + 1, min(m) FROM t")
		p.same("t", "v")
	}
	harness.ExpectRows(t, p.skein, "SELECT count(*) FROM t WHERE m = 'y'::mood", "5")
	m.Stop()
	p.launch("--drop", "--schema", "elsewhere").AwaitRefusal("--schema")
	p.await(leftInSource, "2")
}
