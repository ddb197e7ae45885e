package sweep

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"skein/internal/metastore/sweepstate"
)

const (
	// deleteBatch is how many objects are deleted between two looks at the pins and the markers.
	deleteBatch = 1000
	// maxNotice bounds the notice to about 25 MB. Further garbage waits for room in it.
	maxNotice = 250_000
	// retryShare is the part of the interval after which a failed round is repeated.
	retryShare = 12
	// maxFailureBytes bounds the text of an error in the metadata.
	maxFailureBytes = 500
)

// Settings are the cluster's settings of the sweep.
type Settings struct {
	Interval      time.Duration // between rounds; 0 for none
	Delay         time.Duration
	ScrubInterval time.Duration // 0 for no scrub
}

// Due reports whether it is time for a round. A failed one is repeated sooner.
func (c Settings) Due(state sweepstate.State) bool {
	wait := c.Interval
	if state.Report.Failure != "" {
		wait /= retryShare
	}
	return c.Interval > 0 && state.Clock-state.LastRound >= wait
}

// Tick searches for other clusters, and then adds waited to the clock. The caller has waited that long since the clock was
// from. The time of an outage thus does not count towards the delay.
func (s *Sweeper) Tick(ctx context.Context, from, waited time.Duration) (sweepstate.State, error) {
	if _, err := s.watch(ctx); err != nil {
		return sweepstate.State{}, err
	}
	return s.Meta.Update(ctx, sweepstate.Update{Tick: waited, From: from})
}

// round is one pass over the bucket.
type round struct {
	*Sweeper
	Settings
	stored map[string]listing // by cluster: this one and its ancestors
	survey *survey
	report sweepstate.Report
}

// Round deletes the garbage whose delay has passed, reports that and the missing objects, and then scrubs its share.
func (s *Sweeper) Round(ctx context.Context, settings Settings) error {
	began, err := s.Meta.State(ctx)
	if err != nil {
		return err
	}
	r := &round{Sweeper: s, Settings: settings, stored: map[string]listing{}}
	failure := r.sweep(ctx, began)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	report := &r.report
	if failure != nil {
		report = Failed(began.Report, failure)
	}
	state, err := s.Meta.Update(ctx, sweepstate.Update{Report: report, Round: began.Clock})
	if err == nil && r.survey != nil { // Also after a failure: a pin that cannot be read must not hide damage.
		err = r.scrub(ctx, state)
	}
	return errors.Join(failure, err)
}

// Failed returns the last report with a failure.
func Failed(last sweepstate.Report, cause error) *sweepstate.Report {
	text := cause.Error()
	last.Failure = strings.ToValidUTF8(text[:min(len(text), maxFailureBytes)], "")
	return &last
}

// sweep lists, surveys and checks, in this order. Whoever has uploaded a listed object had finished a Check before.
func (r *round) sweep(ctx context.Context, began sweepstate.State) (err error) {
	r.stored[r.Cluster], err = r.list(ctx, r.Cluster)
	if err != nil {
		return err
	}
	for _, a := range began.Ancestors {
		r.stored[a.Cluster], err = r.list(ctx, a.Cluster)
		if err != nil {
			return err
		}
	}
	v, err := r.Sweeper.survey(ctx)
	if err != nil {
		return err
	}
	r.survey, r.report.Silent = v, v.silent
	if err := r.findMissing(ctx, began.Faults); err != nil {
		return err
	}
	state, err := r.Check(ctx)
	if err != nil {
		return err
	}
	for _, a := range began.Ancestors {
		if err := r.updateForkPin(ctx, a, v, a.Pinned && state.Stopped == ""); err != nil {
			return err
		}
	}
	ripe, err := r.updateNotice(ctx, state)
	if err != nil {
		return err
	}
	return r.delete(ctx, ripe)
}

// updateNotice records when each object became garbage, and returns those whose delay has passed.
func (r *round) updateNotice(ctx context.Context, state sweepstate.State) (ripe []string, _ error) {
	pins, pinned, err := r.pinned(ctx)
	if err != nil {
		return nil, err
	}
	r.report.Pins = pins[:min(len(pins), sweepstate.MaxPins)]
	before, err := r.readNotice(ctx, state)
	if err != nil {
		return nil, err
	}
	stored, after := r.stored[r.Cluster], map[string]time.Duration{}
	var fresh []string
	for _, name := range stored.names() {
		size, verdict := stored.sizes[name], r.survey.verdict(name)
		r.report.Stored.Add(size)
		since, noticed := before[name]
		switch {
		case verdict == garbage && pinned[name]:
			r.report.Pinned.Add(size)
		case verdict == garbage:
			r.report.Garbage.Add(size)
			if !noticed {
				fresh = append(fresh, name)
				continue
			}
			after[name] = min(since, state.Clock)
			if state.Clock-since >= r.Delay {
				ripe = append(ripe, name)
			}
		case verdict == unanswered && noticed && !pinned[name]: // A restart of a worker does not start the delay again.
			after[name] = since
		}
	}
	for _, name := range fresh[:min(len(fresh), max(maxNotice-len(after), 0))] {
		after[name] = state.Clock
	}
	switch {
	case state.Stopped != "":
		return nil, nil
	case len(after) == 0 && stored.hasNotice:
		return nil, r.Bucket.Remove(ctx, noticeName(r.Cluster))
	case maps.Equal(before, after):
		return ripe, nil
	}
	return ripe, r.write(ctx, noticeName(r.Cluster), notice{recordFormat, state.Resumed, after})
}

// readNotice returns nothing for a notice that it cannot trust, so that the delay starts again.
func (r *round) readNotice(ctx context.Context, state sweepstate.State) (map[string]time.Duration, error) {
	if !r.stored[r.Cluster].hasNotice {
		return nil, nil
	}
	var n notice
	err := r.read(ctx, noticeName(r.Cluster), &n, &n.Format)
	if errors.Is(err, errUnreadable) {
		r.Log.Warn("the sweep starts its delay again", "error", err)
		return nil, nil
	}
	if err != nil || n.Resumed != state.Resumed {
		return nil, err
	}
	return n.Since, nil
}

// delete reads the markers and the pins again before each batch.
func (r *round) delete(ctx context.Context, ripe []string) error {
	for batch := range slices.Chunk(ripe, deleteBatch) {
		if v, err := r.watch(ctx); err != nil || v.state.Stopped != "" {
			return err
		}
		_, pinned, err := r.pinned(ctx)
		if err != nil {
			return err
		}
		batch = slices.DeleteFunc(batch, func(name string) bool { return pinned[name] })
		err = r.each(ctx, len(batch), func(ctx context.Context, i int) error {
			err := r.Bucket.Remove(ctx, batch[i])
			if err == nil {
				r.Deleted.Add(1)
			}
			return err
		})
		if err != nil {
			return err
		}
		var gone sweepstate.Amount
		for _, name := range batch {
			gone.Add(r.stored[r.Cluster].sizes[name])
		}
		for _, left := range []*sweepstate.Amount{&r.report.Stored, &r.report.Garbage} {
			left.Objects, left.Bytes = left.Objects-gone.Objects, left.Bytes-gone.Bytes
		}
		r.Log.Info("the sweep has deleted objects from the bucket", "objects", gone.Objects, "bytes", gone.Bytes)
	}
	return nil
}
