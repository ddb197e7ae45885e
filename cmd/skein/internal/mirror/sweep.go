package mirror

import (
	"context"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
)

// sweepSize is the number of fingerprints that one batch checks, whatever the number of tables.
const sweepSize = 32

// sweep detects DDL that no tuple follows. It checks all fingerprints in rounds, and starts no round while PostgreSQL
// is idle.
type sweep struct {
	entries []*entry
	// finish ends a round, at most once per idleInterval.
	finish   func(context.Context) error
	finished time.Time

	// queue is the rest of the current round. position and began are the stream's position and the snapshot at its
	// start.
	queue    []watched
	position pglogrepl.LSN
	began    pgsource.Visibility
	// checked is the position, and clean the snapshot, of the last finished round.
	checked pglogrepl.LSN
	clean   pgsource.Visibility
}

type watched struct {
	*entry
	oid uint32
}

func newSweep(entries []*entry, finish func(context.Context) error) *sweep {
	return &sweep{entries: entries, finish: finish, finished: time.Now()}
}

func (e *entry) fingerprints() fingerprints {
	if e.Unsupported != nil {
		return e.Unsupported
	}
	return e.Table.Fingerprints
}

// step checks the next sweepSize fingerprints. It fails with errReplay if a change needs more than an updated
// definition.
func (s *sweep) step(ctx context.Context, f *follower, now pgsource.Visibility) error {
	if len(s.queue) == 0 {
		if now.Equal(s.clean) {
			s.checked = f.received
			return nil
		}
		s.position, s.began = f.received, now
		for _, e := range s.entries {
			for oid := range e.fingerprints() {
				s.queue = append(s.queue, watched{e, oid})
			}
		}
	}
	some := s.queue[:min(sweepSize, len(s.queue))]
	s.queue = s.queue[len(some):]
	known := make([]fingerprints, len(some))
	for i, w := range some {
		known[i] = fingerprints{w.oid: w.fingerprints()[w.oid]}
	}
	changed, err := f.source.outdated(ctx, known...)
	for _, w := range some {
		if err != nil || !changed[w.oid] {
			continue
		}
		if w.Unsupported == nil {
			err = f.refresh(ctx, w.entry)
		} else {
			s.finish = func(context.Context) error { return errReplay } // The table may be supported now.
		}
	}
	if err != nil || len(s.queue) > 0 || time.Since(s.finished) < idleInterval {
		return err
	}
	s.checked, s.clean, s.finished = s.position, s.began, time.Now()
	return s.finish(ctx)
}
