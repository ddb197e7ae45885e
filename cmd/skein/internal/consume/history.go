package consume

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

// The reasons for which an upsert stays a reject, although the table may accept it.
var (
	errHistoryGone = undecided("Kafka no longer has the record, so later changes of its key are unknown")
	errUnordered   = undecided("another partition has a change of its key, and their order is unknown")
	errUnreadable  = undecided("a later record with the same key does not fit the table, so its effect is unknown")
	errKeyMoved    = undecided("the row has got another key since, which may need values of this record")
	errTruncation  = undecided("a truncation would delete later rows")
)

func undecided(why string) *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInState, "the record was not applied again: %s", why).
		WithHint("Compare the row with its source, correct it, and delete this reject.")
}

// change is what one record does to one primary key.
type change struct {
	key records.KeyHash
	// record has its bytes only if the change is partial.
	record records.Record
	// shape identifies the columns that a partial change sets. It is "" for one that replaces or deletes the row.
	shape string
	// movesOut says that the row continues under another key.
	movesOut bool
}

// everyKey is the key of a truncation.
var everyKey records.KeyHash

// overwrites reports whether a change makes another one needless.
func (c *change) overwrites(o *change) bool {
	follows := c.record.Partition == o.record.Partition && c.record.Offset > o.record.Offset
	return follows && (c.shape == "" || c.shape == o.shape)
}

// history finds what has happened to the keys of some rejects since they were rejected.
//
// A table of upserts does not show that: a missing row may have been deleted, and a row does not say how old it is.
// So history reads the topic again, from the rejects up to the stored offsets. A later record counts as applied unless it
// is a reject itself. For example, offset 5 writes key k and is rejected:
//
//   - If offset 7 has replaced or deleted k, the reject is superseded, and must not be applied.
//   - If offset 7 has set only some columns of k, as with an unchanged TOAST value, then 5 is applied, and 7 again.
//   - If offset 7 is a reject too, then 5 is applied, and 7 has its own turn.
//
// Compaction and retention remove a key's records oldest first. So while Kafka has a reject, it has all later changes of its key.
//
// With --version-by, a later record may have been outdated. The stored version of a key therefore decides, if there is one.
type history struct {
	applier *applier
	// decoder ignores versions.
	decoder *records.Decoder
	// read has each partition's next offset to read.
	read map[int32]int64
	// applied has an entry for each key of the rejects. It omits changes that others overwrite.
	applied map[records.KeyHash][]*change
	// rejected has the changes of those keys whose records were rejects when they were last looked up.
	rejected map[sink.RejectID][]*change
	// unreadable has an entry for the Kafka key of each reject: the last offset with that key which does not decode and is no reject.
	unreadable map[kafkaKey]int64
}

type kafkaKey struct {
	partition int32
	key       string
}

// newHistory completes some rejects, which are in the order of their ids, and reads their history up to the stored offsets.
func newHistory(ctx context.Context, a *applier, rejects []*retried) (*history, error) {
	options := a.consumer.Records
	options.VersionBy = ""
	decoder, err := records.NewDecoder(a.writer.Table(), options)
	if err != nil {
		return nil, err
	}
	h := &history{applier: a, decoder: decoder, read: map[int32]int64{}, applied: map[records.KeyHash][]*change{everyKey: nil},
		rejected: map[sink.RejectID][]*change{}, unreadable: map[kafkaKey]int64{}}
	if err := h.findInTopic(ctx, rejects); err != nil {
		return nil, err
	}
	oldest := rejects[0].Record.Time
	for _, r := range rejects {
		changes, failed, err := h.changesOf(ctx, []records.Record{r.Record})
		if err != nil {
			return nil, err
		}
		if len(failed) > 0 {
			r.malformed = failed[0].Err
		}
		for _, c := range changes {
			r.keys, h.applied[c.key] = append(r.keys, c.key), nil
		}
		h.unreadable[kafkaKey{r.ID.Partition, string(r.Record.Key)}] = -1
		if r.Record.Time.Before(oldest) {
			oldest = r.Record.Time
		}
	}
	if err := h.chooseStarts(ctx, rejects, oldest); err != nil {
		return nil, err
	}
	stored, err := a.writer.Positions(ctx)
	if err != nil {
		return nil, err
	}
	return h, h.readUpTo(ctx, stored)
}

// findInTopic looks for the records of rejects in Kafka, which also has their headers.
func (h *history) findInTopic(ctx context.Context, rejects []*retried) error {
	c := h.applier.consumer
	state, err := c.inspector.State(ctx)
	if err != nil {
		return err
	}
	var keyChanges []records.Record
	for _, own := range byPartition(rejects) {
		first, last := own[0].ID, own[len(own)-1].ID
		err := topic.ReadRange(ctx, c.Topic, state, first.Partition, first.Offset, last.Offset+1, func(read []records.Record) error {
			for _, record := range read {
				for ; len(own) > 0 && own[0].ID.Offset <= record.Offset; own = own[1:] {
					if r := own[0]; r.ID.Offset == record.Offset && r.ID == sink.IDOf(record) {
						r.inTopic = true
						if record.KeyChange != nil {
							r.Record.KeyChange = &records.KeyChange{OtherKey: slices.Clone(record.KeyChange.OtherKey), Creates: record.KeyChange.Creates}
							keyChanges = append(keyChanges, r.Record)
						}
					}
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	if len(keyChanges) == 0 || c.Records.Debezium {
		return nil
	}
	order, err := newMoveOrder(h.applier)
	if err != nil {
		return err
	}
	defer order.close()
	for some := range slices.Chunk(keyChanges, maxIdentified) {
		if err := order.identify(ctx, some); err != nil {
			return err
		}
	}
	return nil
}

// maxIdentified bounds the statements of moveOrder.identify.
const maxIdentified = 4096

// chooseStarts lets each partition start at its first reject, or at the time of the oldest one. The records of a key go to
// another partition when the topic gains some.
func (h *history) chooseStarts(ctx context.Context, rejects []*retried, oldest time.Time) error {
	since, err := h.applier.consumer.inspector.After(ctx, oldest)
	if err != nil {
		return err
	}
	for p, at := range since {
		h.read[p] = at.Offset
	}
	for _, r := range rejects {
		h.read[r.ID.Partition] = min(h.read[r.ID.Partition], r.ID.Offset)
	}
	return nil
}

// update takes in what consumers and other retries have committed.
func (h *history) update(ctx context.Context, stored topic.Positions) error {
	type span struct{ first, last int64 }
	spans := map[int32]span{}
	for id := range h.rejected {
		s, known := spans[id.Partition]
		if !known {
			s.first = math.MaxInt64
		}
		spans[id.Partition] = span{min(s.first, id.Offset), max(s.last, id.Offset)}
	}
	for p, s := range spans {
		waiting, err := h.applier.session.RejectsBetween(ctx, p, s.first, s.last)
		if err != nil {
			return err
		}
		for id, changes := range h.rejected {
			if id.Partition == p && !waiting[id] {
				h.noteApplied(changes)
				delete(h.rejected, id)
			}
		}
	}
	return h.readUpTo(ctx, stored)
}

func (h *history) readUpTo(ctx context.Context, stored topic.Positions) (err error) {
	c := h.applier.consumer
	var state *topic.State
	for p, to := range stored {
		if to.Offset <= h.read[p] {
			continue
		}
		if state == nil {
			if state, err = c.inspector.State(ctx); err != nil {
				return err
			}
		}
		if err := topic.ReadRange(ctx, c.Topic, state, p, h.read[p], to.Offset, func(read []records.Record) error { return h.add(ctx, read) }); err != nil {
			return err
		}
		h.read[p] = to.Offset
	}
	return nil
}

// add takes consecutive records of one partition.
func (h *history) add(ctx context.Context, read []records.Record) error {
	if len(read) == 0 {
		return nil
	}
	waiting, err := h.applier.session.RejectsBetween(ctx, read[0].Partition, read[0].Offset, read[len(read)-1].Offset)
	if err != nil {
		return err
	}
	// The decoder drops the changes that later ones overwrite. A reject and a key change must take no part in that.
	var plain []records.Record
	for i, record := range read {
		switch {
		case len(waiting) > 0 && waiting[sink.IDOf(record)]:
			err = h.addRejected(ctx, record)
		case record.KeyChange != nil:
			err = cmp.Or(h.addApplied(ctx, plain), h.addApplied(ctx, read[i:i+1]))
			plain = nil
		default:
			plain = append(plain, record)
		}
		if err != nil {
			return err
		}
	}
	return h.addApplied(ctx, plain)
}

func (h *history) addRejected(ctx context.Context, record records.Record) error {
	changes, _, err := h.changesOf(ctx, []records.Record{record})
	if changes = h.ofRejects(changes); len(changes) > 0 {
		h.rejected[sink.IDOf(record)] = changes
	}
	return err
}

func (h *history) addApplied(ctx context.Context, all []records.Record) error {
	if len(all) == 0 {
		return nil
	}
	changes, failed, err := h.changesOf(ctx, all)
	h.noteApplied(h.ofRejects(changes))
	for _, f := range failed {
		record := &all[f.Record]
		key := kafkaKey{record.Partition, string(record.Key)}
		brokenJSON := !h.applier.consumer.Records.HasAvroValues() && record.Value != nil && !json.Valid(record.Value)
		neverFitted := brokenJSON || f.Err.Code == sqlstate.BadCopyFormat
		if _, wanted := h.unreadable[key]; wanted && !neverFitted {
			h.unreadable[key] = record.Offset
		}
	}
	return err
}

// ofRejects keeps the changes of the rejects' keys, and frees them from the memory of their fetch.
func (h *history) ofRejects(changes []*change) []*change {
	changes = slices.DeleteFunc(changes, func(c *change) bool {
		_, wanted := h.applied[c.key]
		return !wanted
	})
	for _, c := range changes {
		kept := records.Record{Partition: c.record.Partition, Offset: c.record.Offset, Time: c.record.Time}
		if c.shape != "" {
			kept.Key, kept.Value = slices.Clone(c.record.Key), slices.Clone(c.record.Value)
			kept.KeySchema, kept.ValueSchema = slices.Clone(c.record.KeySchema), slices.Clone(c.record.ValueSchema)
		}
		c.record = kept
	}
	return changes
}

func (h *history) noteApplied(changes []*change) {
	for _, c := range changes {
		known := h.applied[c.key]
		// What precedes a key change tells whether that needs a reject.
		if moved := c.movesOut || slices.ContainsFunc(known, func(o *change) bool { return o.movesOut }); !moved {
			if slices.ContainsFunc(known, func(o *change) bool { return o.overwrites(c) }) {
				continue
			}
			known = slices.DeleteFunc(known, c.overwrites)
		}
		h.applied[c.key] = append(known, c)
	}
}

func (h *history) changesOf(ctx context.Context, all []records.Record) (changes []*change, failed []records.Reject, _ error) {
	rows, err := h.decoder.Decode(ctx, all)
	if err == nil {
		err = rows.Plan(nil)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, step := range rows.Steps {
		if step.Action == records.Truncate {
			changes = append(changes, &change{key: everyKey, record: all[step.Records[0]]})
			continue
		}
		shape := ""
		if step.Action == records.Update {
			shape = fmt.Sprint(step.Schema, step.Partial)
		}
		for row, key := range step.Keys {
			c := &change{key: key, record: all[step.Records[row]], shape: shape}
			if half := c.record.KeyChange; half != nil {
				c.shape, c.movesOut = "", !half.Creates
			}
			changes = append(changes, c)
		}
	}
	return changes, rows.Rejects, nil
}

// changesFor returns what applies a reject: its own changes that are not superseded, and the partial ones after those.
// It returns an error in their place if the reject must stay.
func (h *history) changesFor(r *retried, versions map[records.KeyHash]records.KeyVersion) (changes []*change, _ *sqlstate.Error) {
	if slices.Contains(r.keys, everyKey) {
		return nil, errTruncation
	}
	needsTopic := false
	for _, key := range r.keys {
		if _, versioned := versions[key]; versioned {
			changes = append(changes, &change{key: key, record: r.Record})
			continue
		}
		partial, superseded, err := h.after(r, key)
		if err != nil {
			return nil, err
		}
		if !superseded {
			changes = append(append(changes, &change{key: key, record: r.Record}), partial...)
			needsTopic = true
		}
	}
	isLast := r.ID.Offset+1 == h.read[r.ID.Partition]
	switch {
	case !needsTopic:
	case !r.inTopic && !isLast:
		return nil, errHistoryGone
	case h.unreadable[kafkaKey{r.ID.Partition, string(r.Record.Key)}] > r.ID.Offset:
		return nil, errUnreadable
	}
	return changes, nil
}

// after looks at the applied changes of one key that follow a reject.
func (h *history) after(r *retried, key records.KeyHash) (partial []*change, superseded bool, _ *sqlstate.Error) {
	var first *change // that replaces or deletes the row
	unordered := false
	for _, c := range slices.Concat(h.applied[key], h.applied[everyKey]) {
		samePartition, age := c.record.Partition == r.ID.Partition, c.record.Time.Compare(r.Record.Time)
		switch {
		case samePartition && c.record.Offset <= r.ID.Offset, !samePartition && age < 0:
		case !samePartition && (age == 0 || c.shape != "" || c.movesOut):
			unordered = true
		case !samePartition:
			superseded = true
		case c.shape != "":
			partial = append(partial, c)
		case first == nil || c.record.Offset < first.record.Offset:
			first = c
		}
	}
	switch {
	case first != nil && first.movesOut:
		return nil, false, errKeyMoved
	case first != nil || superseded:
		return nil, true, nil
	case unordered:
		return nil, false, errUnordered
	}
	return partial, false, nil
}

// keepOnly leaves the rows of some changes in a batch. Their records may have rows of other keys too.
func keepOnly(rows *records.Batch, all []records.Record, changes []*change) {
	type place struct {
		offset int64
		key    records.KeyHash
	}
	wanted := map[place]bool{}
	for _, c := range changes {
		wanted[place{c.record.Offset, c.key}] = true
	}
	rows.Keep(func(record int, key records.KeyHash) bool { return wanted[place{all[record].Offset, key}] })
}
