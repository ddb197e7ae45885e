package consume

import (
	"context"
	"fmt"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/records"
)

// identify is a topic.Identify. The halves of a flattened key change have only their two keys in common, and a row may
// take the same step again. So the nth deletion of a pair of keys belongs to its nth creation.
//
// The numbers describe the log and not the table, so they are stored at once, outside the transaction of their records.
func (o *moveOrder) identify(ctx context.Context, all []records.Record) error {
	halves, topicID := make([]sink.Half, len(all)), o.applier.tracker.topicState().ID
	for i, r := range all {
		pair, err := o.decoder.KeyPair(ctx, topicID, &r)
		if err != nil {
			return err
		}
		halves[i] = sink.Half{Hash: pair, Creates: r.KeyChange.Creates, Partition: r.Partition, Offset: r.Offset, Millis: r.Time.UnixMilli()}
	}
	if err := o.connect(ctx); err != nil {
		return err
	}
	stored, err := o.session.HalvesLike(ctx, halves)
	if err != nil {
		return err
	}
	histories := pairHistories{}
	for _, h := range stored {
		histories.of(h.Hash).add(h)
	}
	for i := range halves {
		if err := ctx.Err(); err != nil {
			return err
		}
		h, history := &halves[i], histories.of(halves[i].Hash)
		h.Number = history.numberOf(*h)
		history.add(*h)
		all[i].KeyChange.ID = fmt.Sprintf("%s.%d", h.Hash, h.Number)
	}
	return o.session.StoreHalves(ctx, halves)
}

// pairHistory has the known halves of the changes from one key to another.
type pairHistory struct {
	halves []sink.Half
	latest map[int64]int64 // the last timestamp of each number
}

type pairHistories map[string]*pairHistory

func (all pairHistories) of(pair string) *pairHistory {
	if all[pair] == nil {
		all[pair] = &pairHistory{latest: map[int64]int64{}}
	}
	return all[pair]
}

func (p *pairHistory) add(h sink.Half) {
	p.halves, p.latest[h.Number] = append(p.halves, h), max(p.latest[h.Number], h.Millis)
}

// numberOf returns the number of a half. It skips the changes that are too old to be its own, so that a half which
// compaction or a seek has passed over does not shift the later ones.
func (p *pairHistory) numberOf(h sink.Half) int64 {
	var number, repeated int64 = 1, 0
	for _, known := range p.halves {
		sameSide := known.Creates == h.Creates && known.Partition == h.Partition
		switch tooOld := p.latest[known.Number] < h.Millis-maxSkew.Milliseconds(); {
		case sameSide && known.Offset == h.Offset:
			return known.Number
		case sameSide && known.Offset == h.Offset-1: // Debezium follows a deletion with a tombstone, and may send a record twice.
			repeated = known.Number
		case sameSide && known.Offset < h.Offset, tooOld:
			number = max(number, known.Number+1)
		}
	}
	if repeated != 0 {
		return repeated
	}
	return number
}
