package consume

import (
	"context"
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/records"
)

// Versions let most changes arrive in any order. But an update without its TOAST values, and the change of a key, need the
// earlier row. After a topic has gained partitions, that row may still lie in another partition's backlog.
//
// Such an early record ends the attempt. Its partition stores the record's time as its current_as_of, and is not read until
// all other partitions have reached that time. The partition with the earliest time never waits, so this cannot deadlock.
// A record waits only once. If its row is missing even then, it is rejected.

// earlyRecords has the offset of each partition's last record that has had to wait.
type earlyRecords map[int32]earlyRecord

type earlyRecord struct {
	offset  int64
	waiting bool
}

// isEarly reports whether a record that needs an earlier row should wait for the other partitions.
func (a *applier) isEarly(ctx context.Context, r *records.Record) (bool, error) {
	last, hasWaited := a.consumer.early[r.Partition]
	plausible := r.Time.Unix() > 0 && time.Until(r.Time) < maxSkew
	if a.consumer.Records.VersionBy == "" || !plausible || hasWaited && last.offset == r.Offset {
		return false, nil
	}
	if a.times == nil {
		times, err := a.session.PartitionTimes(ctx)
		if err != nil {
			return false, err
		}
		a.times = times
	}
	return a.times.AnyBefore(r.Time, r.Partition), nil
}

// firstEarlyMove returns the first key change of some records that must wait, or -1. The server would not refuse it.
func (a *applier) firstEarlyMove(ctx context.Context, all []records.Record, rows *records.Batch) (int, error) {
	for _, i := range rows.UnorderedMoves {
		if early, err := a.isEarly(ctx, &all[i]); early || err != nil {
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
	early := a.consumer.early
	if !slices.ContainsFunc(partitions, func(p int32) bool { return early[p].waiting }) {
		return nil, nil
	}
	times, err := a.session.PartitionTimes(ctx)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		at, _ := a.writer.Resumed(p)
		if e := early[p]; e.waiting && at.Offset <= e.offset && times.IsAhead(p) {
			held = append(held, p)
		} else if e.waiting {
			early[p] = earlyRecord{offset: e.offset}
		}
	}
	return held, nil
}

// awaitTurn returns errReassigned when one of some held partitions may go on.
func (c *consumer) awaitTurn(ctx context.Context, held []int32) error {
	skein, err := c.Dial()
	if err != nil {
		return err
	}
	session, err := c.open(ctx, skein)
	if err != nil {
		return err
	}
	defer session.Close()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(probeInterval):
		}
		times, err := session.PartitionTimes(ctx)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(held, func(p int32) bool { return !times.IsAhead(p) }) {
			return errReassigned
		}
	}
}
