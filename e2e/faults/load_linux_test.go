package faults

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"skein/e2e/internal/harness"
	"skein/internal/testing/testtier"
)

// The other two workers elect the leaders of a load's new tablets, while the late one has yet to learn that they exist.
func TestLoadSpreadsBesideALateWorker(t *testing.T) {
	testtier.LongSequential(t)
	if len(testtier.SelectParts(t, []string{"late worker"})) == 0 {
		return
	}
	const delay = 300 * time.Millisecond // too short for an election or a withdrawal
	l := startLab(t, fault{proxied: true})
	harness.MustCreate(t, l.admin, "CREATE TABLE lines (id int, v int) WITH (replicas = 3)")
	l.assign(follower)
	toLate, peer, late := l.proxies[endpoint{l.faulty, raftPort}], strconv.Itoa(l.peer), strconv.Itoa(l.faulty)
	toLate.Slow(peer, late, delay)
	harness.MustExec(t, l.admin, "INSERT INTO lines SELECT i / 7, i FROM generate_series(1, 700000) i")
	toLate.Mend(peer, late)

	var filled []string
	harness.Eventually(t, "the sizes of the tablets", func(ctx context.Context) (err error) {
		filled, err = harness.Query(ctx, l.admin, `SELECT count(*) FILTER (WHERE row_count > 0) FROM skein.tablets
			WHERE table_name = 'lines' HAVING sum(row_count) = 700000`)
		if err == nil && len(filled) == 0 {
			err = errors.New("not all rows are reported")
		}
		return err
	})
	if !slices.Equal(filled, []string{"3"}) {
		t.Errorf("the load has filled %s tablets, want 3", filled)
	}
}
