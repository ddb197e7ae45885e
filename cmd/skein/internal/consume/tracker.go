package consume

import (
	"maps"
	"sync"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
)

// tracker compares the committed positions of the assigned partitions with their ends. It is safe for concurrent use.
type tracker struct {
	mu        sync.Mutex
	state     *topic.State
	committed map[int32]sink.Progress
	// goals has an earlier state for each partition, whose end even a consumer that is always behind will reach.
	goals map[int32]*topic.State
}

func (t *tracker) topicState() *topic.State {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.state
}

// observe takes a newer state of the same topic.
func (t *tracker) observe(state *topic.State) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err := state.CheckID(t.state.ID); err != nil {
		return err
	}
	t.state = state
	return nil
}

// after returns the progress of all assigned partitions, once some have been consumed through given entries.
func (t *tracker) after(entries map[int32]topic.Entry) map[int32]sink.Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, now := maps.Clone(t.committed), time.Now()
	for partition, p := range all {
		var reached time.Time
		if e, ok := entries[partition]; ok {
			if p.Position, reached, p.HeldMove, p.HeldMillis = e.Next, e.Time, e.Awaits, 0; e.Awaits != "" {
				p.HeldMillis = heldMillis(e.Time)
			}
		}
		if goal := t.goals[partition]; goal.EndsBy(partition, p.Offset) {
			p.CaughtUp = goal.At
		}
		if t.state.EndsBy(partition, p.Offset) {
			reached, p.CaughtUp = t.state.At, t.state.At
		}
		// A producer can give a record any time, or none.
		if plausible := reached.Unix() > 0 && !reached.After(now); plausible && reached.After(p.AsOf) {
			p.AsOf = reached
		}
		p.End = max(p.End, p.Offset, t.state.Bounds[partition].End)
		all[partition] = p
	}
	return all
}

func (t *tracker) commit(progress map[int32]sink.Progress) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.committed = progress
	for partition, p := range progress {
		if goal := t.goals[partition]; goal == nil || p.Offset >= goal.Bounds[partition].End {
			t.goals[partition] = t.state
		}
	}
}
