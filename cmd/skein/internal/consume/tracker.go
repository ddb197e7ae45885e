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
	// resumed has the positions at which the attempt began.
	resumed topic.Positions
}

// endsBy reports whether an offset has reached the end that a partition had in a state. A log that ends before the
// resumed position was truncated, and its end says nothing about the table.
func (t *tracker) endsBy(state *topic.State, partition int32, offset int64) bool {
	return state.EndsBy(partition, offset) && !state.EndsBy(partition, t.resumed[partition].Offset-1)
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

// after returns the progress of all assigned partitions, once some have been consumed through given entries. An entry may
// announce a record that waits for the first half of a key change: see moveOrder. Its partition stays before that record,
// and counts as held until it has another entry.
func (t *tracker) after(entries map[int32]topic.Entry) map[int32]sink.Progress {
	t.mu.Lock()
	defer t.mu.Unlock()
	all, now := maps.Clone(t.committed), time.Now()
	for partition, p := range all {
		var reached time.Time // up to which the table has the partition's records
		if e, ok := entries[partition]; ok {
			p.Position, reached = e.Next, e.Time
			p.HeldMove, p.HeldMillis = e.Awaits, 0
			if e.Awaits != "" {
				p.HeldMillis = heldMillis(e.Time)
			}
		} else if p.HeldMove != "" { // The state's time, below, may have kept AsOf from reaching the held record.
			reached = time.UnixMilli(p.HeldMillis)
		}
		if goal := t.goals[partition]; t.endsBy(goal, partition, p.Offset) {
			p.CaughtUp = goal.At
		}
		if t.endsBy(t.state, partition, p.Offset) {
			reached, p.CaughtUp = t.state.At, t.state.At
		}
		// A producer can give a record any time, or none.
		plausible := reached.Unix() > 0 && !reached.After(now)
		// Since the state was taken, the topic may have gained a partition with earlier records.
		if reached.After(t.state.At) {
			reached = t.state.At
		}
		if plausible && reached.After(p.AsOf) {
			p.AsOf = reached
		}
		if bounds, known := t.state.Bounds[partition]; known {
			p.End = bounds.End
		}
		p.End = max(p.End, p.Offset)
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
