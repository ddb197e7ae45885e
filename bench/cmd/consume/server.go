package main

import (
	"context"
	"fmt"
	"math/big"
	"time"

	"skein/bench/internal/skeinproc"
)

const (
	pollInterval = 50 * time.Millisecond
	stallTimeout = time.Minute
)

// server is a `skein dev` and its client.
type server struct {
	*skeinproc.Process
	*skeinproc.Client
}

// await repeats a query of one integer until done accepts it. It fails if the integer stops changing.
func (s *server) await(ctx context.Context, query string, done func(int) bool) error {
	for last, changed := 0, time.Now(); time.Since(changed) < stallTimeout; time.Sleep(pollInterval) {
		rows, _, err := s.Query(ctx, query)
		if err != nil {
			return err
		}
		n := int(rows[0][0].(*big.Rat).Num().Int64())
		if done(n) {
			return nil
		}
		if n != last {
			last, changed = n, time.Now()
		}
	}
	return fmt.Errorf("%s has not changed for %s", query, stallTimeout)
}

// verify checks the number of events and the sum of their ids.
func (s *server) verify(ctx context.Context, rows int) error {
	got, _, err := s.Query(ctx, "SELECT count(*) || ' and ' || sum(id) FROM events")
	if want := fmt.Sprint(rows, " and ", rows*(rows-1)/2); err == nil && got[0][0] != want {
		return fmt.Errorf("the count and the sum of the ids are %v, want %s", got[0][0], want)
	}
	return err
}
