package interleave

import (
	"context"
	"errors"
	"fmt"
)

// Compare runs a schedule on both servers, and returns an error for the first difference. The same statements must
// wait, end after the same step, and have the same outcome. The schedule must end its transactions, and send nothing
// to a session that waits in PostgreSQL.
func Compare(ctx context.Context, skein, postgres *Database, s Schedule) error {
	want, err := lead(ctx, postgres, s)
	if err != nil {
		return fmt.Errorf("PostgreSQL: %w", err)
	}
	var got history
	var difference error
	err = skein.play(ctx, s, func(r *run) (err error) {
		defer func() { got.calls = r.calls[:len(r.calls):len(r.calls)] }()
		if difference = follow(r, want.calls); errors.Is(difference, errStuck) {
			return difference
		} else if difference != nil {
			difference = fmt.Errorf("%w\n%s%s", difference, Schedule{s.Name, s.Setup, nil}, transcript(r.calls))
			return nil
		}
		got.contents, err = skein.contents(ctx, s)
		if err == nil && got.contents != want.contents {
			difference = fmt.Errorf("the final rows are %.1000s, but in PostgreSQL %.1000s\n%s", got.contents, want.contents, Schedule{s.Name, s.Setup, nil})
		}
		return err
	})
	if err != nil {
		difference = fmt.Errorf("%w\n%s%s", err, Schedule{s.Name, s.Setup, nil}, transcript(got.calls))
	}
	if difference != nil {
		return fmt.Errorf("%w# In PostgreSQL:\n%s", difference, commented(transcript(want.calls)))
	}
	return nil
}

// lead runs the steps of a schedule in their order.
func lead(ctx context.Context, postgres *Database, s Schedule) (h history, _ error) {
	err := postgres.play(ctx, s, func(r *run) (err error) {
		for _, step := range s.Steps {
			if r.running[step.Session] != nil {
				return fmt.Errorf("the session of %q still waits\n%s", step, transcript(r.calls))
			}
			r.send(step)
			if err := r.settle(Timeout); err != nil {
				return err
			}
		}
		for session := 1; session <= MaxSessions; session++ {
			if r.running[session] != nil || r.inBlock(session) {
				return fmt.Errorf("session %d does not end its transaction\n%s", session, transcript(r.calls))
			}
		}
		h.calls = r.calls
		h.contents, err = postgres.contents(ctx, s)
		return err
	})
	return h, err
}

// follow repeats the calls of PostgreSQL. It waits for the answers that are due, so a slow statement is no difference.
func follow(r *run, want []*call) error {
	for i, next := range want {
		r.send(next.Step)
		for j, w := range want[:i+1] {
			for w.ended == i+1 && r.calls[j].ended == 0 {
				if err := r.awaitAnswer(); err != nil {
					return fmt.Errorf("%q does not end, but in PostgreSQL it does: %w", w.Step, err)
				}
			}
		}
		if err := r.settle(Timeout); err != nil {
			return err
		}
		for j, got := range r.calls {
			switch w := want[j]; {
			case got.ended != i+1:
			case w.ended != got.ended:
				return fmt.Errorf("%q ends, but in PostgreSQL it waits", w.Step)
			case w.outcome.String() != got.outcome.String():
				return fmt.Errorf("%q gets %s, but in PostgreSQL %s", w.Step, got.outcome, w.outcome)
			}
		}
	}
	return nil
}
