package consume

import (
	"context"
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
)

// Versions let most changes arrive in any order. But an update without its TOAST values, and the change of a key, need the
// earlier row. After a topic has gained partitions, that row may still lie in another partition's backlog.
//
// Batches are therefore sorted by time. A record is early if it needs such a row, and another partition may still have records
// from before its time. An early record ends the attempt. Its partition stores the record's time as its current_as_of, and is not read until
// all other partitions have reached that time. The partition with the earliest time never waits for that.
// A record waits only once. If its row is missing even then, it is rejected.

// earlyRecords has the offset of each partition's last record that has had to wait.
type earlyRecords map[int32]earlyRecord

type earlyRecord struct {
	offset  int64
	waiting bool
}

// isEarly reports whether a record that needs an earlier row should wait for the other partitions.
func (a *applier) isEarly(ctx context.Context, batch *topic.Batch, r *records.Record) (bool, error) {
	last, hasWaited := a.consumer.early[r.Partition]
	plausible := r.Time.Unix() > 0 && time.Until(r.Time) < maxSkew
	if a.consumer.Records.VersionBy == "" || !plausible || hasWaited && last.offset == r.Offset {
		return false, nil
	}
	if a.times == nil {
		times, err := a.timesWith(ctx, batch)
		if err != nil {
			return false, err
		}
		a.times = times
	}
	return a.times.AnyBefore(r.Time.UnixMilli(), r.Partition), nil
}

// timesWith returns the times up to which the partitions' records precede the later ones of a batch.
func (a *applier) timesWith(ctx context.Context, batch *topic.Batch) (sink.PartitionTimes, error) {
	times, err := a.session.PartitionTimes(ctx)
	if err != nil || !batch.InTimeOrder {
		return times, err
	}
	for partition, p := range a.tracker.after(batch.Through(len(batch.Records))) {
		if t, known := times[partition]; known && p.AsOf.UnixMilli() > t.Millis {
			times[partition] = sink.PartitionTime{Millis: p.AsOf.UnixMilli()}
		}
	}
	return times, nil
}

// firstEarlyMove returns the first key change of some records that must wait, or -1. The server would not refuse it.
func (a *applier) firstEarlyMove(ctx context.Context, batch *topic.Batch, all []records.Record, rows *records.Batch) (int, error) {
	for _, i := range rows.UnorderedMoves {
		if early, err := a.isEarly(ctx, batch, &all[i]); early || err != nil {
			return i, err
		}
	}
	return -1, nil
}

// holdAt makes a partition's progress show that it waits at a record.
func holdAt(progress map[int32]sink.Progress, r *records.Record) {
	p := progress[r.Partition]
	if r.Time.After(p.AsOf) {
		p.AsOf = r.Time
	}
	progress[r.Partition] = p
}

// stillEarly returns those of some partitions that go on waiting, and ends the waits of the others.
func (a *applier) stillEarly(ctx context.Context, partitions []int32) (held []int32, _ error) {
	early, deadlocked := a.consumer.early, a.consumer.deadlocked.Swap(false)
	if !slices.ContainsFunc(partitions, func(p int32) bool { return early[p].waiting }) {
		return nil, nil
	}
	times, err := a.session.PartitionTimes(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		at, _ := a.writer.Resumed(p)
		if e := early[p]; e.waiting && at.Offset <= e.offset && times.IsAhead(p) && !deadlocked {
			held = append(held, p)
		} else if e.waiting {
			early[p] = earlyRecord{offset: e.offset}
		}
	}
	return held, nil
}

// awaitTurn returns errReassigned when one of some held partitions may go on.
//
// The last partition may itself wait for the first half of a key change. If that is missing, the wait ends only when the held
// partitions have been read. So they give up once the last one has stood still for a while.
func (c *consumer) awaitTurn(ctx context.Context, held []int32) error {
	session, err := c.connect(ctx)
	if err != nil {
		return err
	}
	defer session.Close()
	var last sink.PartitionTime
	for since := time.Now(); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(topic.HoldInterval):
		}
		times, err := session.PartitionTimes(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(held, func(p int32) bool { return !times.IsAhead(p) }) {
			return errReassigned
		}
		if now := times.Last(); now != last {
			last, since = now, time.Now()
		}
		if last.AwaitsMove && time.Since(since) > deadlockTime {
			c.deadlocked.Store(true)
			return errReassigned
		}
	}
}
