package interleave

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// The SQLSTATEs that the oracle treats apart.
const (
	serializationFailure = "40001"
	deadlockDetected     = "40P01"
	inFailedTransaction  = "25P02"
)

// These times only make histories repeatable. If one is too short, more statements overlap, and the oracle allows more orders.
const (
	// wakeTime is the time that a statement gets to notice that its lock is free.
	wakeTime = 25 * time.Millisecond
	// stepTimeout is the time after which the next step is sent, although a statement neither ends nor shows as waiting.
	stepTimeout = time.Second
)

func (c *call) isVictim() bool { return c.code == deadlockDetected || c.code == serializationFailure }

// history is what the clients of a schedule have seen.
type history struct {
	Schedule
	calls    []*call // in the order of sending
	ended    []*call // in the order of their answers
	contents string  // the final rows
}

// String returns a schedule that repeats the history.
func (h history) String() string {
	return fmt.Sprintf("%s%s# The final rows: %s\n", Schedule{h.Name, h.Setup, nil}, transcript(h.calls), h.contents)
}

// record runs a schedule. The steps of a session that waits are put off, and open transactions are rolled back at the end.
func record(ctx context.Context, db *Database, s Schedule) (history, error) {
	h := history{Schedule: s}
	err := db.play(ctx, s, func(r *run) (err error) {
		defer func() { h.calls, h.ended = r.calls, r.ended }()
		rest := slices.Clone(s.Steps)
		for session := 1; session <= MaxSessions; session++ {
			rest = append(rest, Step{session, "ROLLBACK"})
		}
		for len(rest) > 0 || len(r.busy()) > 0 {
			if i := slices.IndexFunc(rest, func(step Step) bool { return r.running[step.Session] == nil }); i < 0 {
				err = r.awaitAnswer()
			} else {
				step := rest[i]
				if rest = slices.Delete(rest, i, i+1); isLeftOut(r, step) {
					continue
				}
				r.send(step)
			}
			if err != nil {
				return err
			}
			if err := comeToRest(r); err != nil {
				return err
			}
		}
		h.contents, err = db.contents(ctx, s)
		return err
	})
	return h, err
}

// isLeftOut reports whether a step is pointless now, or would have an outcome that the oracle cannot judge.
func isLeftOut(r *run, step Step) bool {
	if endsBlock.MatchString(step.SQL) {
		return !r.inBlock(step.Session)
	}
	for _, c := range openBlock(r, step.Session) {
		if c.isVictim() { // An application gives up the whole transaction.
			return true
		}
	}
	if probesLocks.MatchString(step.SQL) {
		// The locks of a statement that waits, or has waited, depend on the order in which it meets the rows. A query
		// that waits for a table lock would meet such locks when it wakes together with others.
		unclear := func(c *call) bool {
			locksTable := blocksQueries.MatchString(c.SQL) && lockingClause.MatchString(step.SQL)
			return c.ended == 0 || c.isVictim() || locksTable || slices.ContainsFunc(r.calls, c.overlaps)
		}
		for session := 1; session <= MaxSessions; session++ {
			if session != step.Session && slices.ContainsFunc(openBlock(r, session), unclear) {
				return true
			}
		}
	}
	return false
}

// openBlock returns the calls of a session's current transaction, the latest first.
func openBlock(r *run, session int) (calls []*call) {
	if r.running[session] == nil && !r.inBlock(session) {
		return nil
	}
	for _, c := range slices.Backward(r.calls) {
		if c.Session == session {
			if calls = append(calls, c); !c.inBlock {
				break
			}
		}
	}
	return calls
}

// comeToRest waits until each statement has ended or is blocked.
func comeToRest(r *run) error {
	for seen := len(r.ended) - 1; seen < len(r.ended); {
		if err := r.settle(stepTimeout); err != nil && !errors.Is(err, errStuck) {
			return err
		}
		if seen = len(r.ended); len(r.busy()) == 0 || r.db.postgres || !mayHaveFreedLocks(r) {
			break
		}
		if _, err := r.receive(wakeTime); err != nil {
			return err
		}
	}
	return nil
}

// mayHaveFreedLocks reports whether a transaction or a savepoint has ended since the last step was sent.
func mayHaveFreedLocks(r *run) bool {
	return slices.ContainsFunc(r.ended, func(c *call) bool {
		return c.ended == len(r.calls) && (c.err != nil || !r.inBlock(c.Session) || strings.HasPrefix(c.SQL, "ROLLBACK"))
	})
}

// forbiddenError describes an error that PostgreSQL gives in no order of the statements, or returns "".
func (h history) forbiddenError() string {
	var repeatableRead [MaxSessions + 1]bool
	for _, c := range h.calls {
		if !c.inBlock {
			repeatableRead[c.Session] = strings.Contains(c.SQL, "REPEATABLE READ")
		}
		switch {
		case c.code == serializationFailure && !repeatableRead[c.Session]:
			return fmt.Sprintf("%q fails with 40001 under READ COMMITTED", c.Step)
		case c.code == deadlockDetected && !slices.ContainsFunc(h.calls, c.overlaps):
			return fmt.Sprintf("%q fails with 40P01 while no other statement runs", c.Step)
		}
	}
	return ""
}
