//go:build linux

package soak

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"skein/e2e/internal/harness"
	"skein/sqlstate"
)

const teams = 4

// errSkew says that two transactions have committed, although each has changed what the other has read.
var errSkew = errors.New("write skew: both transactions have committed")

// rota has the table on_call, in which each team must have one or two doctors. Each transaction keeps that rule by itself.
// Two at once would break it under snapshot isolation, because they write different rows. The dashboards check the rule.
type rota struct {
	cluster    *cluster
	lastDoctor int
}

func createRota(c *cluster) *rota {
	c.exec("CREATE TABLE on_call (doctor int PRIMARY KEY, team int NOT NULL) PARTITION BY HASH (doctor) WITH (tablets = 2)",
		fmt.Sprintf("INSERT INTO on_call SELECT i, i FROM range(%d) r (i)", teams))
	r := &rota{cluster: c, lastDoctor: teams}
	r.expectSkewUnderSnapshotIsolation()
	return r
}

// expectSkewUnderSnapshotIsolation shows that only the isolation level keeps the rule. It uses a team of its own.
func (r *rota) expectSkewUnderSnapshotIsolation() {
	c := r.cluster
	for _, doctors := range []string{"(-1, -1)", "(-1, -1), (-2, -1)"} {
		c.exec("INSERT INTO on_call VALUES " + doctors)
		c.eventually("write skew under REPEATABLE READ", func(ctx context.Context) error {
			s := &session{dial: c.gateways[steadyGateway].overFlight}
			defer s.close()
			if err := r.race(ctx, s, "REPEATABLE READ", -1, false); !errors.Is(err, errSkew) {
				return fmt.Errorf("the race ends with %v", err)
			}
			return nil
		})
		c.awaitRows("SELECT count(*) BETWEEN 1 AND 2 FROM on_call WHERE team = -1", "false")
		c.exec("DELETE FROM on_call WHERE team = -1")
	}
}

func (r *rota) run(l *load) {
	l.start(&workload{name: "serializable", pace: 3 * time.Second, dial: r.cluster.gateways[steadyGateway].overFlight,
		step: func(ctx context.Context, s *session, random *rand.Rand) error {
			return r.race(ctx, s, "SERIALIZABLE", random.IntN(teams), random.IntN(2) == 0)
		}})
}

// race changes a team in two transactions, of which the second uses the other gateway. Both read and write before either commits.
// It returns nil if one has committed, and the other has failed with 40001.
func (r *rota) race(ctx context.Context, first *session, isolation string, team int, commitAtOnce bool) error {
	second := &session{dial: r.cluster.gateways[killedGateway].overPostgres}
	defer second.close()
	sessions := [2]*session{first, second}
	var seen [2][]string
	for i, s := range sessions {
		err := s.exec(ctx, "BEGIN ISOLATION LEVEL "+isolation)
		if err == nil {
			seen[i], err = s.query(ctx, fmt.Sprintf("SELECT doctor FROM on_call WHERE team = %d ORDER BY 1", team))
		}
		if err != nil {
			return err
		}
		if n := len(seen[i]); n < 1 || n > 2 {
			return fmt.Errorf("team %d has the doctors %v", team, seen[i])
		}
	}
	if !slices.Equal(seen[0], seen[1]) { // A commit with an unknown outcome has come between. The writes might wait for each other.
		first.close()
		return errIdle
	}
	for i, s := range sessions {
		if err := s.exec(ctx, r.change(team, seen[i], i)); err != nil {
			return err
		}
	}
	return commitBoth(ctx, sessions, commitAtOnce)
}

// change lets one of two doctors leave, or adds a doctor to a single one. The new row is a phantom for the other transaction.
func (r *rota) change(team int, doctors []string, leaver int) string {
	if len(doctors) == 2 {
		return "DELETE FROM on_call WHERE doctor = " + doctors[leaver]
	}
	r.lastDoctor++
	return fmt.Sprintf("INSERT INTO on_call VALUES (%d, %d)", r.lastDoctor, team)
}

// commitBoth returns nil if one transaction commits, and the other fails with 40001.
func commitBoth(ctx context.Context, sessions [2]*session, atOnce bool) error {
	var errs [2]error
	var commits sync.WaitGroup
	for i, s := range sessions {
		commits.Go(func() { errs[i] = s.exec(ctx, "COMMIT") })
		if !atOnce {
			commits.Wait()
		}
	}
	commits.Wait()
	for _, err := range errs {
		if err != nil && sqlstate.Code(harness.SQLState(err)) != sqlstate.SerializationFailure {
			return err
		}
	}
	switch {
	case errs[0] == nil && errs[1] == nil:
		return errSkew
	case errs[0] != nil && errs[1] != nil:
		return errs[0]
	}
	return nil
}
