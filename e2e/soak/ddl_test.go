//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// ddlRound takes a table through its life. A round's number replaces the # sign, so that a statement whose outcome was
// unknown cannot disturb a later round. A statement with a wanted row is checked.
var ddlRound = []struct{ statement, want string }{
	{"CREATE TABLE made# (id int PRIMARY KEY, n int) WITH (replicas = 3, history_retention = '5 seconds')", ""},
	{"INSERT INTO made# SELECT i, i % 10 FROM range(200) r (i)", ""},
	{"CREATE INDEX ON made# (n)", ""},
	{"ALTER TABLE made# ADD COLUMN m int DEFAULT 2", ""},
	{"GRANT SELECT ON made# TO analyst", ""},
	{"ALTER TABLE made# RENAME TO renamed#", ""},
	{"CALL skein.split_tablet(@tablet)", ""},
	{"SELECT count(*), sum(m) FROM renamed# WHERE n = 3", "20,40"},
	{"SELECT has_table_privilege('analyst', 'renamed#', 'SELECT')::int", "1"},
	{"DROP TABLE renamed#", ""},
	{"SELECT count(*) FROM skein.tables WHERE table_name IN ('made#', 'renamed#')", "0"},
}

// ddl runs rounds of ddlRound.
type ddl struct {
	round      int
	unfinished []string // the tables of rounds that a fault has interrupted
}

func runDDL(c *cluster, l *load) {
	c.exec("CREATE ROLE analyst")
	l.start(&workload{name: "ddl", pace: 8 * time.Second, dial: c.gateways[killedGateway].overFlight, step: new(ddl).step})
}

func (d *ddl) step(ctx context.Context, s *session, _ *rand.Rand) error {
	if len(d.unfinished) > 0 {
		if err := s.exec(ctx, "DROP TABLE IF EXISTS "+strings.Join(d.unfinished, ", ")); err != nil {
			return err
		}
	}
	d.round++
	d.unfinished = []string{d.numbered("made#"), d.numbered("renamed#")}
	for _, next := range ddlRound {
		if err := d.run(ctx, s, d.numbered(next.statement), next.want); err != nil {
			return err
		}
	}
	d.unfinished = nil
	return nil
}

func (d *ddl) numbered(text string) string { return strings.ReplaceAll(text, "#", fmt.Sprint(d.round)) }

func (d *ddl) run(ctx context.Context, s *session, statement, want string) error {
	if strings.Contains(statement, "@tablet") {
		tablet, err := s.query(ctx, d.numbered("SELECT min(tablet_id) FROM skein.tablets WHERE table_name = 'renamed#'"))
		if err != nil {
			return err
		}
		statement = strings.ReplaceAll(statement, "@tablet", tablet[0])
	}
	if want == "" {
		return s.exec(ctx, statement)
	}
	return s.expect(ctx, statement, want)
}
