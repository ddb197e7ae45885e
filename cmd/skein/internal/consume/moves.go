package consume

import (
	"context"
	"math"
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
)

const (
	// maxMoves bounds the ids that a moveOrder remembers. Skein has the others.
	maxMoves = 100_000
	// maxSkew is by how much the first half of a key change may reach Kafka after the second. It is the default of a
	// producer's delivery.timeout.ms.
	maxSkew = 2 * time.Minute
	// minWait covers that delay if the records have old timestamps, as those of a mirrored topic do.
	minWait = 5 * time.Second
	// deadlockTime is how long partitions must wait for each other, with their consumers alive, until one gives up.
	deadlockTime = 10 * time.Second
)

// moveOrder lets the second half of a key change wait for the first, which may be in any partition of any consumer.
// The source has sent them in order, so partitions wait for each other only if first halves are missing, as after
// compaction. A record whose first half cannot come any more is admitted, and the writer rejects it.
type moveOrder struct {
	applier *applier
	decoder *records.Decoder
	session *sink.Session   // nil until it is needed
	settled map[string]bool // the moves that need no wait
	waits   map[int32]*moveWait
	// ends is the latest state that was taken to bound a wait.
	ends *topic.State
	// abandoned is the timestamp of the last record that has ended a deadlock.
	abandoned int64
}

// moveWait is the wait of one record.
type moveWait struct {
	id             string
	partition      int32
	offset, millis int64
	began, asked   time.Time
	// ends has ends before which the first half must be, or is nil while it may still be written.
	ends *topic.State
	// stuckAt is the sum of the offsets of a possible deadlock, and stuckSince its latest commit when it was first seen.
	stuckAt, stuckSince int64
}

func heldMillis(t time.Time) int64 { return max(t.UnixMilli(), 1) }

func newMoveOrder(a *applier) (*moveOrder, error) {
	decoder, err := records.NewDecoder(a.writer.Table(), a.consumer.Records)
	return &moveOrder{applier: a, decoder: decoder, settled: map[string]bool{}, waits: map[int32]*moveWait{}}, err
}

func (o *moveOrder) close() {
	if o.session != nil {
		o.session.Close()
	}
}

// admit is a topic.Admit.
func (o *moveOrder) admit(ctx context.Context, r *records.Record) (awaited string, _ error) {
	w := o.waits[r.Partition]
	if w == nil {
		action, id, err := o.decoder.MoveOf(ctx, r)
		if action.Copies() {
			o.settle(id)
		}
		if action != records.MoveIn {
			return "", err
		}
		w = &moveWait{id: id, partition: r.Partition, offset: r.Offset, millis: heldMillis(r.Time), began: time.Now()}
		o.waits[r.Partition] = w
	}
	if !o.settled[w.id] {
		if over, err := o.ask(ctx, w); err != nil || !over {
			return w.id, err
		}
		o.settle(w.id)
	}
	delete(o.waits, r.Partition)
	return "", nil
}

func (o *moveOrder) settle(id string) {
	if len(o.settled) >= maxMoves {
		clear(o.settled)
	}
	o.settled[id] = true
}

// ask reports whether the first half is committed, or will not come.
func (o *moveOrder) ask(ctx context.Context, w *moveWait) (bool, error) {
	if time.Since(w.asked) < topic.HoldInterval {
		return false, nil
	}
	w.asked = time.Now()
	if err := o.connect(ctx); err != nil {
		return false, err
	}
	if found, err := o.session.MovedOut(ctx, w.id); err != nil || found[w.id] {
		return found[w.id], err
	}
	if time.Since(w.began) > deadlockTime {
		o.applier.consumer.warnings.once("move", "a partition waits until another has deleted the old key of a row whose key has changed")
	}
	o.bound(w, o.applier.tracker.topicState())
	standings, err := o.session.Standings(ctx)
	return err == nil && o.hopeless(w, standings), err
}

func (o *moveOrder) connect(ctx context.Context) error {
	if o.session != nil {
		return nil
	}
	skein, err := o.applier.consumer.Dial()
	if err == nil {
		o.session, err = o.applier.consumer.open(ctx, skein)
	}
	return err
}

// bound sets the ends of a wait, once a state is late enough to include the first half.
func (o *moveOrder) bound(w *moveWait, now *topic.State) {
	due := time.UnixMilli(min(w.millis, w.began.UnixMilli())).Add(maxSkew)
	includes := func(s *topic.State) bool {
		return s != nil && len(s.Bounds) == int(s.Partitions) && s.At.After(due) && !s.EndsBy(w.partition, w.offset)
	}
	switch {
	case w.ends != nil:
	case includes(o.ends):
		w.ends = o.ends
	case includes(now) && now.At.Sub(w.began) > minWait:
		w.ends, o.ends = now, now
	}
}

// hopeless reports whether no other partition can bring the first half. In a deadlock, the oldest record gives up.
func (o *moveOrder) hopeless(w *moveWait, standings []sink.Standing) bool {
	if w.ends == nil {
		return o.applier.tracker.topicState().Partitions == 1
	}
	var blocked []sink.Standing
	for _, s := range standings {
		switch passed := s.Offset >= w.ends.Bounds[s.Partition].End || s.HeldMillis-w.millis > maxSkew.Milliseconds(); {
		case s.Partition == w.partition || passed:
		case w.yieldsTo(s): // It goes on, or gives up first.
			return false
		default:
			blocked = append(blocked, s)
		}
	}
	if len(standings) < int(w.ends.Partitions) {
		return false
	}
	// One statement in the source can cause many deadlocks, and only the first is timed.
	repeated := o.abandoned != 0 && w.millis-o.abandoned <= deadlockTime.Milliseconds()
	if len(blocked) == 0 || repeated && !slices.ContainsFunc(blocked, o.released) {
		return true
	}
	if !w.deadlocked(blocked) {
		return false
	}
	o.abandoned = w.millis
	return true
}

// released reports whether the wait that a partition has stored is over, although it has not committed since.
func (o *moveOrder) released(s sink.Standing) bool { return s.MovedOut || o.settled[s.HeldMove] }

// yieldsTo orders the partitions, so that only one gives up at a time. Those that do not wait come first.
func (w *moveWait) yieldsTo(s sink.Standing) bool {
	return s.HeldMillis < w.millis || s.HeldMillis == w.millis && s.Partition < w.partition
}

// deadlocked reports whether all of some partitions have committed for a while without moving.
func (w *moveWait) deadlocked(blocked []sink.Standing) bool {
	sum, oldest, latest := int64(0), int64(math.MaxInt64), int64(0)
	for _, s := range blocked {
		sum, oldest, latest = sum+s.Offset, min(oldest, s.UpdatedMillis), max(latest, s.UpdatedMillis)
	}
	if w.stuckSince == 0 || sum != w.stuckAt {
		w.stuckAt, w.stuckSince = sum, latest
	}
	return oldest-w.stuckSince > deadlockTime.Milliseconds()
}

// keepCopies stops the expiry of the old rows whose new ones are among some rejects.
func (a *applier) keepCopies(ctx context.Context, all []records.Record, rejects []records.Reject) error {
	var creations []sink.Half
	for _, reject := range rejects {
		r := &all[reject.Record]
		if r.KeyChange == nil || !r.KeyChange.Creates || !a.consumer.Records.MovesRows() {
			continue
		}
		if id, err := a.decoder.MoveID(ctx, r); err != nil {
			return err
		} else if id != "" {
			creations = append(creations, sink.Half{Hash: id[:records.HashLength], Partition: r.Partition, Offset: r.Offset, Millis: r.Time.UnixMilli()})
		}
	}
	return a.writer.KeepCopies(ctx, creations)
}
