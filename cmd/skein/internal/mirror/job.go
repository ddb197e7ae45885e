package mirror

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pglogrepl"

	"skein/cmd/skein/internal/pgsource"
	"skein/internal/cli/client"
)

const (
	// maxJobs bounds the concurrent background copies. It exceeds 1 so that a small table need not wait for a large
	// one.
	maxJobs = 2
	// handoverBytes is the WAL that a job may have left to apply when the other tables pause for it.
	handoverBytes = 16 << 20
	// maxCatchUps bounds a job's attempts to come within handoverBytes of the mirror's position.
	maxCatchUps = 10
	// maxBackoff bounds the time between two copies of a failed table, unless the copy itself takes long.
	maxBackoff = 5 * time.Minute
)

// job copies some tables in the background, like PostgreSQL's table synchronization worker, and then catches up from
// its own slot. The coordinator pauses for the last step, so that the tables join the others at exactly the mirror's
// position.
type job struct {
	claim  string
	names  map[uint32]client.Table // of its tables in PostgreSQL at its start
	began  time.Time
	cancel context.CancelFunc
	// near is closed when the job waits for the position at which the mirror has paused.
	near     chan struct{}
	position chan pglogrepl.LSN
	done     chan struct{}
	err      error
}

// retry says when a table may be copied again.
type retry struct {
	due     time.Time
	backoff time.Duration
	// early replaces due after a write that may have removed invalid text.
	early    time.Time
	attempts int
}

func closed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (j *job) stop() {
	j.cancel()
	<-j.done
}

func (c *coordinator) stopJobs() {
	for _, j := range c.jobs {
		j.stop()
	}
	c.jobs = nil
}

func (c *coordinator) jobOf(e *entry) *job {
	if i := slices.IndexFunc(c.jobs, func(j *job) bool { return j.claim == e.Claim }); i >= 0 {
		return c.jobs[i]
	}
	return nil
}

// due returns the tables that a new job would take.
func (c *coordinator) due() []*entry {
	return c.target.state.where(func(e *entry) bool {
		if e.State == following || !e.active() || e.Claim != "" || len(c.jobs) >= maxJobs {
			return false
		}
		r := c.retries[e.ID]
		return time.Now().After(r.due) || e.awaitsRepair() && c.repairs.written[e.ID] && time.Now().After(r.early)
	})
}

func (c *coordinator) jobsNeedAttention() bool {
	return len(c.due()) > 0 || slices.ContainsFunc(c.jobs, func(j *job) bool { return closed(j.near) || closed(j.done) })
}

func (c *coordinator) startJobs(ctx context.Context) error {
	entries := c.due()
	if len(entries) == 0 {
		return nil
	}
	j := &job{claim: newID(), names: map[uint32]client.Table{}, began: time.Now(),
		near: make(chan struct{}), position: make(chan pglogrepl.LSN, 1), done: make(chan struct{})}
	for _, e := range entries {
		e.Claim = j.claim
		delete(c.repairs.written, e.ID)
	}
	for _, l := range c.listing {
		j.names[l.OID] = l.Table
	}
	if err := c.target.save(ctx); err != nil {
		return err
	}
	ctx, j.cancel = context.WithCancel(ctx)
	c.jobs = append(c.jobs, j)
	m, source, state := c.mirror, *c.source, c.target.state
	go func() {
		defer close(j.done)
		j.err = m.connect(ctx, func(ctx context.Context, s *session) error {
			source.Conn, source.charset = s.source.Conn, s.source.charset
			s.source, s.target.state, s.target.claim = &source, state, j.claim
			if err := cmp.Or(s.target.setMarker(ctx, state.ID), s.target.reload(ctx)); err != nil {
				return err
			}
			return j.run(ctx, s)
		})
		if j.err != nil && ctx.Err() != nil {
			j.err = errChanged
		}
	}()
	return nil
}

// finishJobs sends the mirror's position to the jobs that wait for it, waits until they end, and releases the claims of
// all ended jobs.
func (c *coordinator) finishJobs(ctx context.Context) error {
	for _, j := range slices.Clone(c.jobs) {
		if !closed(j.near) && !closed(j.done) {
			continue
		}
		j.position <- c.target.state.position
		<-j.done
		j.cancel()
		c.jobs = slices.DeleteFunc(c.jobs, func(other *job) bool { return other == j })
		if err := c.recover(ctx, errReplay); err != nil {
			return err
		}
		for _, e := range c.target.state.where(func(e *entry) bool { return e.Claim == j.claim }) {
			c.releaseClaim(e, j)
		}
		if err := c.target.save(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *coordinator) releaseClaim(e *entry, j *job) {
	e.Claim = ""
	switch {
	case j.err == nil && e.State == catchingUp:
		e.State, e.Retained = following, nil
		delete(c.retries, e.ID)
		c.repairs.forget(e)
		return
	case j.err != nil && transient(j.err):
		c.suspend(e, needsPartialCopy("%v", j.err))
	case j.err != nil:
		c.suspend(e, j.err)
	}
	backoff := min(max(2*c.retries[e.ID].backoff, time.Second/2), timeout)
	if e.State == failed {
		backoff = max(min(2*c.retries[e.ID].backoff, maxBackoff), 2*time.Second, 2*time.Since(j.began))
	}
	attempts := c.retries[e.ID].attempts + 1
	if attempts >= maxPartialAttempts {
		e.Retained = nil
	}
	c.retries[e.ID] = retry{due: time.Now().Add(backoff), backoff: backoff, attempts: attempts, early: time.Now().Add(max(repairBackoff, 5*time.Since(j.began)))}
}

func (j *job) run(ctx context.Context, s *session) error {
	state := &s.target.state
	problems := tableErrors{}
	copies, stream, err := s.copyTables(ctx, state.entries, func(e *entry, err error) error {
		if transient(err) {
			return err
		}
		problems[e.ID] = err
		return nil
	})
	if stream != nil {
		defer func() { stream.Close() }()
	}
	if err == nil {
		err = s.target.save(ctx)
	}
	if err == nil && len(problems) > 0 {
		err = s.recover(ctx, problems)
	}
	if err != nil || len(copies) == 0 {
		return err
	}
	// The new rows must not be ahead of the other tables.
	after, err := s.source.writeMessage(ctx)
	for err == nil && s.metrics.stored() < after {
		err = pgsource.Sleep(ctx, 20*time.Millisecond)
	}
	for _, staged := range copies {
		if err == nil {
			err = s.recover(ctx, s.installAlone(ctx, staged))
		}
	}
	state.position, state.current = stream.Origin, copies[0].asOf
	for i := 0; err == nil && i < maxCatchUps && s.metrics.stored() > state.position+handoverBytes; i++ {
		stream, err = s.catchUp(ctx, stream, s.metrics.stored())
	}
	if err != nil {
		return err
	}
	close(j.near)
	select {
	case end := <-j.position:
		stream, err = s.catchUp(ctx, stream, end)
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *session) installAlone(ctx context.Context, staged *stagedCopy) error {
	entries := s.target.state.where(func(e *entry) bool { return e.ID == staged.entry })
	if len(entries) == 0 {
		return errors.New("another process has taken the table")
	}
	var err error
	if staged.partial == nil {
		err = s.install(ctx, entries[0], staged, catchingUp)
	} else if err = s.installPartialCopy(ctx, entries[0], staged); errors.Is(err, errReplay) {
		if err := s.recover(ctx, err); err != nil {
			return err
		}
		return s.installAlone(ctx, staged)
	} else if err != nil && !transient(err) && !postponed(err) && !isOutdated(err) {
		err = needsCopy("%v", err) // A copy of all partitions may succeed.
	}
	if err == nil {
		err = s.target.save(ctx)
	}
	return asTableError(entries[0], err)
}

// catchUp applies the transactions before end. A stream starts only once, so catchUp may replace it, and returns the
// current one.
func (s *session) catchUp(ctx context.Context, stream *pgsource.Stream, end pglogrepl.LSN) (*pgsource.Stream, error) {
	for state := &s.target.state; state.position < end && len(state.in(catchingUp)) > 0; {
		if stream.Started() {
			next, err := s.source.Replicate(ctx, stream.Slot)
			if err != nil {
				return stream, err
			}
			err = next.UseCopy(ctx)
			stream.Close()
			if stream = next; err != nil {
				return stream, err
			}
		}
		f, err := s.startFollower(ctx, stream, state.in(catchingUp), end)
		if err == nil {
			err = f.run(ctx, func() error { return nil })
		}
		if err := s.recover(ctx, err); err != nil {
			return stream, err
		}
	}
	return stream, nil
}
