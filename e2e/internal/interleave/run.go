package interleave

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Timeout bounds the wait for a statement that must end, or must show as waiting.
var Timeout = time.Minute

// errStuck is the error of a wait that has reached its bound.
var errStuck = errors.New("a statement neither ends nor waits for another session")

// call is a step that has been sent. Its times count the steps that were sent before.
type call struct {
	Step
	outcome
	sent, ended int  // ended is 0 while it runs
	inBlock     bool // It was sent in a transaction block.
	waited      bool // The server has shown it as waiting.
}

func (c *call) precedes(other *call) bool { return c.ended != 0 && c.ended <= other.sent }
func (c *call) overlaps(other *call) bool {
	return c != other && !c.precedes(other) && !other.precedes(c)
}

// run is one execution of a schedule.
type run struct {
	ctx     context.Context
	cancel  context.CancelFunc
	db      *Database
	calls   []*call                // in the order of sending
	ended   []*call                // in the order of their answers
	running [MaxSessions + 1]*call // by session
	answers chan answer
}

type answer struct {
	call *call
	outcome
}

// play prepares a schedule, and gives its run to a function. It then ends the statements and transactions that are left.
func (d *Database) play(ctx context.Context, s Schedule, steps func(*run) error) error {
	r := &run{db: d, answers: make(chan answer, MaxSessions)}
	r.ctx, r.cancel = context.WithCancel(ctx)
	defer r.cancel()
	err := d.prepare(ctx, s)
	if err == nil {
		err = steps(r)
	}
	if err == nil {
		err = r.rollBack()
	}
	if err != nil { // The state of the sessions is unknown.
		r.cancel()
		for range r.busy() {
			<-r.answers
		}
		d.Close()
		return errors.Join(err, d.connect(ctx))
	}
	return nil
}

// send starts a step, whose session must be idle. The sessions with even numbers use the extended query protocol.
func (r *run) send(step Step) *call {
	c := &call{Step: step, sent: len(r.calls), inBlock: r.inBlock(step.Session)}
	r.calls, r.running[step.Session] = append(r.calls, c), c
	conn, sql := r.db.sessions[step.Session], r.db.rewritten(step.SQL)
	if r.db.goesThroughFlight(c) {
		go func() { r.answers <- answer{c, r.db.executeInFlight(r.ctx, sql)} }()
	} else {
		go func() { r.answers <- answer{c, execute(r.ctx, conn, sql, step.Session%2 == 0)} }()
	}
	return c
}

// inBlock reports whether a session is idle in a transaction block.
func (r *run) inBlock(session int) bool {
	return r.running[session] == nil && r.db.sessions[session].TxStatus() != 'I'
}

// busy returns the sessions that run a statement.
func (r *run) busy() (sessions []int) {
	for session, c := range r.running {
		if c != nil {
			sessions = append(sessions, session)
		}
	}
	return sessions
}

// receive takes the next answer, and reports whether one has come in time.
func (r *run) receive(timeout time.Duration) (bool, error) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case a := <-r.answers:
		a.call.outcome, a.call.ended = a.outcome, len(r.calls)
		r.ended, r.running[a.call.Session] = append(r.ended, a.call), nil
		if a.err != nil && a.code == "" {
			return true, fmt.Errorf("%v: %w", a.call.Step, a.err)
		}
		return true, nil
	case <-timer.C:
		return false, r.ctx.Err()
	}
}

// awaitAnswer waits until one of the running statements ends.
func (r *run) awaitAnswer() error {
	if came, err := r.receive(Timeout); came || err != nil {
		return err
	}
	return errStuck
}

// settle returns when each statement has ended or waits for a lock. It fails with errStuck after timeout.
func (r *run) settle(timeout time.Duration) error {
	const firstPoll, lastPoll = 2 * time.Millisecond, 32 * time.Millisecond
	for began, poll := time.Now(), firstPoll; len(r.busy()) > 0; poll = min(2*poll, lastPoll) {
		if came, err := r.receive(poll); err != nil {
			return err
		} else if came {
			poll = firstPoll
			continue
		}
		if waits, err := r.db.allWait(r.ctx, r.busy()); err != nil {
			return err
		} else if waits && len(r.answers) == 0 {
			for _, session := range r.busy() {
				r.running[session].waited = true
			}
			return nil
		}
		if time.Since(began) > timeout {
			return errStuck
		}
	}
	return nil
}

// rollBack ends all statements and transactions.
func (r *run) rollBack() error {
	for {
		for session := 1; session <= MaxSessions; session++ {
			if r.inBlock(session) {
				r.send(Step{session, "ROLLBACK"})
			}
		}
		if len(r.busy()) == 0 {
			return nil
		}
		if err := r.awaitAnswer(); err != nil {
			return err
		}
	}
}

// transcript returns the steps of some calls in the syntax of a schedule, with their outcomes as comments.
func transcript(calls []*call) string {
	var b strings.Builder
	for i, c := range calls {
		var notes []string
		if c.waited || c.ended != i+1 {
			notes = append(notes, "waits")
		} else {
			notes = append(notes, c.withMessage())
		}
		for _, other := range calls[:i+1] {
			if other.ended == i+1 && (other != c || c.waited) {
				notes = append(notes, fmt.Sprintf("then %d gets %s", other.Session, other.withMessage()))
			}
		}
		fmt.Fprintf(&b, "%v  -- %s\n", c.Step, strings.Join(notes, "; "))
	}
	return b.String()
}

// commented turns lines into comments of a schedule.
func commented(text string) string {
	lines := slices.Collect(strings.Lines(text))
	return "# " + strings.Join(lines, "# ")
}
