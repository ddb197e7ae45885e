//go:build linux

package soak

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"skein/e2e/internal/harness"
	"skein/sqlstate"
)

const (
	stockTotal = 1_000_000_000
	// routineCommits is the number of rounds in issueLoop.
	routineCommits = 2
)

// issueLoop issues one item of a caller's stock in each round, and commits it together with the caller's count of commits.
// The block with EXCEPTION issues too many, and fails at its second UPDATE. No part of it may stay, and neither may the last UPDATE.
var issueLoop = fmt.Sprintf(`
	FOR round IN 1..%d LOOP
		UPDATE commits SET n = n + 1 WHERE writer = who;
		CALL issue(who, 1, version);
		BEGIN
			CALL issue(who, %d, version);
		EXCEPTION WHEN check_violation THEN
			refused := refused + 1;
		END;
		COMMIT;
	END LOOP;
	UPDATE stock SET n = 0 WHERE owner = who;`, routineCommits, stockTotal)

// definitions returns the statements that create or replace the procedures. A call returns the version of the older one.
func definitions(version int64) []string {
	return []string{
		fmt.Sprintf(`CREATE OR REPLACE PROCEDURE issue(who text, amount int, INOUT version int) LANGUAGE plpgsql AS $$ BEGIN
			UPDATE stock SET n = n + amount WHERE owner = who AND place = 'issued';
			UPDATE stock SET n = n - amount WHERE owner = who AND place = 'stored';
			version := %d;
		END $$`, version),
		fmt.Sprintf(`CREATE OR REPLACE PROCEDURE issue_some(who text, OUT version int, OUT refused int) LANGUAGE plpgsql AS $$ BEGIN
			refused := 0;
			%s
			ROLLBACK;
			version := least(version, %d);
		END $$`, issueLoop, version),
	}
}

// procedures has a caller for each protocol, and a client that keeps replacing what they call. The dashboards check the stock.
type procedures struct {
	cluster  *cluster
	counters []*commitCounter // by gateway
	// The stored version lies between these. They differ while the procedures are being replaced.
	acknowledged, attempted atomic.Int64
}

func createProcedures(c *cluster) *procedures {
	c.exec("CREATE TABLE stock (owner text, place text, n bigint CHECK (n >= 0), PRIMARY KEY (owner, place)) PARTITION BY HASH (owner, place) WITH (tablets = 2)")
	c.exec(definitions(0)...)
	p := &procedures{cluster: c}
	for i := range c.gateways {
		counter := newCommitCounter(c, fmt.Sprint("caller", i+1))
		c.exec(fmt.Sprintf("INSERT INTO stock VALUES ('%s', 'stored', %d), ('%[1]s', 'issued', 0)", counter.writer, stockTotal))
		p.counters = append(p.counters, counter)
	}
	return p
}

// run starts slow workloads, because a step of a caller has dozens of statements.
func (p *procedures) run(l *load) {
	gateways := p.cluster.gateways
	for i, dial := range []dialer{gateways[0].overPostgres, gateways[1].overFlight} {
		l.start(&workload{name: p.counters[i].writer, pace: 8 * time.Second, dial: dial, step: p.caller(p.counters[i]), slow: true})
	}
	l.start(&workload{name: "definer", pace: 10 * time.Second, dial: gateways[steadyGateway].overFlight, step: p.replace, slow: true})
}

func (p *procedures) replace(ctx context.Context, s *session, _ *rand.Rand) error {
	version := p.attempted.Add(1)
	if err := s.exec(ctx, definitions(version)...); err != nil {
		return err
	}
	p.acknowledged.Store(version)
	return nil
}

// routine runs issueLoop for a caller. It returns the row "version,refused".
type routine func(ctx context.Context, s *session, who string) (string, error)

func callProcedure(ctx context.Context, s *session, who string) (string, error) {
	rows, err := s.query(ctx, "CALL issue_some('"+who+"', NULL, NULL)")
	return strings.Join(rows, "\n"), err
}

var raisedResult = regexp.MustCompile(`the result is (\d+,\d+)`)

// doBlock ends with an error, which must undo only what follows the last COMMIT.
func doBlock(ctx context.Context, s *session, who string) (string, error) {
	err := s.exec(ctx, fmt.Sprintf(`DO $$ DECLARE who text := '%s'; version int; refused int := 0; BEGIN
		%s
		RAISE EXCEPTION 'the result is %%,%%', version, refused;
	END $$`, who, issueLoop))
	if match := raisedResult.FindStringSubmatch(fmt.Sprint(err)); match != nil {
		return match[1], nil
	}
	return "", err
}

// caller makes a step that runs both kinds of routine.
func (p *procedures) caller(counter *commitCounter) step {
	return func(ctx context.Context, s *session, _ *rand.Rand) error {
		if err := p.runRoutine(ctx, s, counter, callProcedure); err != nil {
			return err
		}
		return p.runRoutine(ctx, s, counter, doBlock)
	}
}

// runRoutine checks that a routine uses the current definitions, runs its handler in each round, and makes all its commits.
func (p *procedures) runRoutine(ctx context.Context, s *session, counter *commitCounter, run routine) error {
	oldest := p.acknowledged.Load()
	result, err := run(ctx, s, counter.writer)
	committedNothing := sqlstate.Code(harness.SQLState(err)) == sqlstate.SerializationFailure
	if !committedNothing {
		counter.most += routineCommits
	}
	if err != nil {
		return err
	}
	counter.least += routineCommits
	versionText, refused, _ := strings.Cut(result, ",")
	version, err := strconv.ParseInt(versionText, 10, 64)
	newest := p.attempted.Load()
	isCurrent := err == nil && version >= oldest && version <= newest
	if !isCurrent || refused != fmt.Sprint(routineCommits) {
		return fmt.Errorf("a routine returns %q, want a version from %d to %d, and %d refusals", result, oldest, newest, routineCommits)
	}
	return counter.settle(ctx, s)
}

func (p *procedures) check() {
	for _, counter := range p.counters {
		counter.check(p.cluster)
	}
}
