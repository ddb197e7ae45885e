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
//
// Debezium sends a change of a row's primary key as two records: a deletion of the old key, and a creation of the new one.
// The creation lacks the large values that the update has not changed, which PostgreSQL calls TOAST values. Only the old row
// has them. But Kafka chooses a record's partition by its key, and partitions have no common order. If the deletion is applied
// first, the values are gone. If the creation is applied first, the old row may still lack its last updates.
//
// # Terms
//
//   - A move is a key change. Its first half is the deletion, and its second half the creation. Both have the same id: a hash
//     of the source's log position and the old key. Flattened events, which have only the row without Debezium's
//     envelope, have no position. Their id is a hash of both keys and a stored counter (identify).
//   - A tombstone is a record without a value. Debezium sends one after each deletion, for Kafka's compaction.
//   - The copy is the old row as of its deletion. The table skein_moved_TABLE stores it under the move's id, until all
//     partitions have passed it by a day (sink.Writer.ExpireMoved).
//   - A partition is held while its next record is a creation that waits. The records behind that wait too.
//   - The standing of a partition is what its consumer has last committed: its offset, and the id and the timestamp of a held
//     record. Consumers learn of each other only through these.
//
// # Steps
//
//  1. The reader passes each half to admit before it adds it to a batch (topic.Reader.take). A deletion is always admitted, and
//     its id is noted in settled. A creation that has all its values is an ordinary upsert, and is admitted too.
//  2. Any other creation is admitted if its id is settled, because batches are written in the order in which they are read.
//     It is also admitted if ask finds the copy committed, as by another consumer or before a restart.
//  3. Otherwise the reader holds the partition, reads the others, and keeps calling admit for the held record
//     (topic.Reader.release). The batch tells tracker.after of that record, so the commit stores it in the standing.
//  4. The writer applies a deletion as a records.MoveOut, which saves the copy and deletes the row in one transaction. It applies
//     a creation as a records.MoveIn, which upserts the row with the missing values from the copy. The writer reorders the
//     changes of a batch, but keeps those of one key in order, and puts a MoveIn after its MoveOut (orderMove in package records).
//
// # Example
//
// The second part of TestKeyChangeInEitherOrder in e2e/consume runs this. The table has the row (2, 'old'), and body is a TOAST
// column. The source sets the body to 'new', changes the key from 2 to 3 in the move M, and updates row 3 without changing its body.
//
//	Partition 0                            Partition 1
//	offset 1: update 2, body 'new'         offset 3: create 3, no body, move M
//	offset 2: delete 2, move M             offset 4: update 3, no body
//	offset 3: the tombstone of 2
//
// Partition 1 arrives first. M is not settled and has no copy, so the partition is held. Its standing has the offset 3 and the
// id M. Then partition 0 arrives, and admit settles M at offset 2. The next call for partition 1 admits the creation. The
// writer makes these changes:
//
//	Record             Table        Copy of M
//	update 2           (2, 'new')
//	delete 2           no row       (2, 'new')
//	create 3           (3, 'new')   (2, 'new')
//	update 3           (3, 'new')   (2, 'new')
//
// The tombstone finds no row to delete. Had partition 0 come first, nothing would have waited, and the result would be the same.
//
// # Failures
//
//   - After a crash or a rebalance, a held partition is read again from its held record, because its offset has not passed that.
//     settled starts empty, and the committed copies stand in for it.
//   - The deletion may never come, as when Kafka's compaction has removed it. The creation then gives up: it is admitted
//     without a copy, and the writer rejects it. hopeless decides when, and has an example of its own.
//   - If a deletion is sent or read again, the first copy stays (sink.Writer.saveMoved). Only a replay that has written the
//     old row again in full makes a new copy (sink.Writer.forgetRewritten).
//
// # Invariants
//
//   - The records of a partition keep their order, so a copy has all earlier changes of its row.
//   - A MoveIn takes its missing values only from the copy with its id. Giving up too early can thus reject a record, but cannot
//     store the values of another move.
//   - The source sends each deletion before its creation. Partitions therefore wait for each other in a cycle only if deletions
//     are missing.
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

// heldMillis returns the timestamp of a held record as a standing stores it, where 0 says that no record is held.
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

// admit returns "" if a half of a key change may be added to a batch, and otherwise the id of the move for which it waits.
// It is a topic.Admit.
func (o *moveOrder) admit(ctx context.Context, r *records.Record) (awaited string, _ error) {
	w := o.waits[r.Partition]
	if w == nil { // Otherwise r is the held record, which need not be decoded again.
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
		o.settle(w.id) // The reader asks once more when it takes the record from its hold.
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

// bound sets the ends of a wait, once a state of the topic is late enough to include the first half, if that exists. The state
// must know the ends of all partitions, contain the held record, and be more than maxSkew younger than that record. A new state
// must also be more than minWait younger than the wait. Later waits reuse it, so that a backlog does not cost minWait for each.
func (o *moveOrder) bound(w *moveWait, now *topic.State) {
	due := time.UnixMilli(min(w.millis, w.began.UnixMilli())).Add(maxSkew) // A timestamp in the future must not prolong the wait.
	includes := func(s *topic.State) bool {
		complete := s != nil && len(s.Bounds) == int(s.Partitions)
		return complete && s.At.After(due) && !s.EndsBy(w.partition, w.offset)
	}
	switch {
	case w.ends != nil:
	case includes(o.ends):
		w.ends = o.ends
	case includes(now) && now.At.Sub(w.began) > minWait:
		w.ends, o.ends = now, now
	}
}

// hopeless reports whether a held record should give up, because no other partition can bring its first half.
//
// Until bound has set the wait's ends, the first half may still be written, so only a topic with one partition gives up. From
// then on, each other partition is in one of three states:
//
//   - It has passed: it has reached its end, or is held at a record more than maxSkew younger. The first half is not ahead of it.
//   - The record yields to it: it is not held, or is held at an older record. It will go on, or give up first.
//   - It is blocked: it is held at a younger record, and the first half may lie behind that.
//
// Between records of the same timestamp, that of the lower partition counts as the older. The record waits while it yields to
// any partition. It gives up if all have passed. If some are blocked, this may be a deadlock, in which it is the oldest record.
// It gives up when each of them has committed again after deadlockTime, without moving. That shows that their consumers are alive.
// A record at most deadlockTime younger than the last one that has ended a deadlock usually skips that wait.
//
// # Example
//
// TestHopelessExample runs this. Partition 1 is held at a record with the timestamp 1 s. The only other partition ends at offset 9.
//
//	Its offset   Held at a record of   The record of partition 1
//	9            none                  gives up
//	4            none                  waits
//	4            0.5 s                 waits
//	4            122 s                 gives up
//	4            2 s                   waits, and gives up after a deadlock
//
// In the last case, if the standing that it first sees was committed at 200 s, it gives up at one committed after 210 s.
func (o *moveOrder) hopeless(w *moveWait, standings []sink.Standing) bool {
	if w.ends == nil {
		return o.applier.tracker.topicState().Partitions == 1
	}
	var blocked []sink.Standing
	for _, s := range standings {
		passed := s.Offset >= w.ends.Bounds[s.Partition].End || s.HeldMillis-w.millis > maxSkew.Milliseconds()
		switch {
		case s.Partition == w.partition || passed:
		case w.yieldsTo(s): // It goes on, or gives up first.
			return false
		default:
			blocked = append(blocked, s)
		}
	}
	if len(standings) < int(w.ends.Partitions) { // A new partition has no standing yet.
		return false
	}
	// One statement in the source can cause many deadlocks, and only the first is timed. A standing may be outdated, so the
	// later ones count only if no blocked partition's wait is known to be over.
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
	if w.stuckSince == 0 || sum != w.stuckAt { // A partition that moves changes the sum, and the time starts again.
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
