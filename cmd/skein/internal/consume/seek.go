package consume

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/sqlstate"
)

type seekKind int

const (
	seekEarliest seekKind = iota
	seekLatest
	seekStored
	seekTime
	seekOffsets
)

// seekTarget is the value of --seek.
type seekTarget struct {
	kind seekKind
	time time.Time
	// positions are those that were given, or those of the time.
	positions topic.Positions
}

func parseSeek(text string) (seekTarget, error) {
	if kind, ok := map[string]seekKind{"earliest": seekEarliest, "latest": seekLatest, "stored": seekStored}[text]; ok {
		return seekTarget{kind: kind}, nil
	}
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return seekTarget{kind: seekTime, time: at}, nil
	}
	t := seekTarget{kind: seekOffsets, positions: topic.Positions{}}
	for pair := range strings.SplitSeq(text, ",") {
		left, right, _ := strings.Cut(strings.TrimSpace(pair), "=")
		partition, partitionErr := strconv.ParseUint(left, 10, 31)
		offset, offsetErr := strconv.ParseUint(right, 10, 63)
		if _, repeated := t.positions[int32(partition)]; repeated || partitionErr != nil || offsetErr != nil {
			return t, sqlstate.New(sqlstate.InvalidParameter, "--seek %q is invalid", text).
				WithHint("Give earliest, latest, stored, a time such as 2026-01-31T12:00:00Z, or partitions with offsets such as 0=120,1=95.")
		}
		t.positions[int32(partition)] = topic.Position{Offset: int64(offset), Epoch: topic.NoEpoch}
	}
	return t, nil
}

// named returns the partitions for which the target gives a position.
func (t seekTarget) named(state *topic.State) []int32 {
	if t.kind == seekOffsets {
		return slices.Collect(maps.Keys(t.positions))
	}
	return slices.Collect(maps.Keys(state.Bounds))
}

// resolve returns the new positions of all partitions, which must be reachable.
func (t seekTarget) resolve(state *topic.State, stored sink.Checkpoint) (topic.Positions, error) {
	if err := t.check(state, stored); err != nil {
		return nil, err
	}
	positions := state.Starts()
	for p, bounds := range state.Bounds {
		given, isGiven := t.positions[p]
		old, isStored := stored.Positions[p]
		keeps := t.kind == seekOffsets || t.kind == seekStored && old.Offset >= bounds.Start
		switch {
		case isGiven:
			positions[p] = topic.Position{Offset: min(given.Offset, bounds.Stable), Epoch: topic.NoEpoch}
		case old == topic.UnknownStart && t.kind != seekLatest: // It begins at the start of its log.
		case isStored && keeps:
			positions[p] = old
		case t.kind == seekOffsets: // All records of a new partition are due, even deleted ones.
			positions[p] = topic.Position{Epoch: topic.NoEpoch}
		case t.kind == seekLatest:
			positions[p] = topic.Position{Offset: bounds.Stable, Epoch: topic.NoEpoch}
		}
	}
	return positions, nil
}

// check fails if the target names offsets that the topic lacks, or needs stored ones that do not apply.
func (t seekTarget) check(state *topic.State, stored sink.Checkpoint) error {
	if sameTopic := state.ID != "" && state.ID == stored.TopicID; sameTopic && len(stored.Positions) > int(state.Partitions) {
		return sqlstate.New(sqlstate.SerializationFailure, "--seek: topic %s has just gained partitions", state.Name).WithHint("Run the command again.")
	}
	if t.kind != seekStored && t.kind != seekOffsets {
		return nil
	}
	for p, at := range t.positions {
		if b, exists := state.Bounds[p]; !exists {
			return sqlstate.New(sqlstate.InvalidParameter, "--seek: topic %s has no partition %d", state.Name, p)
		} else if at.Offset < b.Start || at.Offset > b.Stable {
			return sqlstate.New(sqlstate.InvalidParameter, "--seek: the offset of partition %d must be between %d and %d", p, b.Start, b.Stable)
		}
	}
	if len(t.positions) == int(state.Partitions) {
		return nil
	}
	if len(stored.Positions) == 0 {
		return sqlstate.New(sqlstate.ObjectNotInState, "--seek: no offsets of topic %s are stored", state.Name).WithHint("Give earliest, latest, a time, or the offsets of all partitions.")
	}
	return state.CheckID(stored.TopicID)
}

// Seek stores the offsets that the value of --seek describes. Running consumers continue from them.
func Seek(ctx context.Context, o Options, text string) error {
	target, err := parseSeek(text)
	if err != nil {
		return err
	}
	c, err := newConsumer(o)
	if err != nil {
		return err
	}
	defer c.close()
	skein, err := o.Dial()
	if err != nil {
		return err
	}
	session, err := c.open(ctx, skein)
	if err != nil {
		return err
	}
	defer session.Close()
	return c.seek(ctx, session, target)
}

func (c *consumer) seek(ctx context.Context, session *sink.Session, target seekTarget) error {
	state, err := c.prepare(ctx, session)
	if err == nil {
		err = requireReachable(state)
	}
	if err == nil && target.kind == seekTime {
		target.positions, err = c.inspector.After(ctx, target.time)
	}
	if err != nil {
		return err
	}
	var before sink.Checkpoint
	var after topic.Positions
	err = session.Seek(ctx, state, target.named(state), func(stored sink.Checkpoint) (_ topic.Positions, err error) {
		before = stored
		after, err = target.resolve(state, stored)
		return after, err
	})
	if err != nil {
		return err
	}
	for p := range state.Partitions {
		line := fmt.Sprintf("partition %d continues at offset %d", p, after[p].Offset)
		if old, ok := before.Positions[p]; ok && old.Offset != after[p].Offset {
			line += fmt.Sprintf(" instead of %d", old.Offset)
		}
		c.Log(line)
	}
	if before.Diverged {
		c.Log("warning: the table or its offsets were restored or replaced alone; from now on these offsets count as matching the table")
	}
	c.Log("the offsets are stored; run the command without --seek to consume")
	return nil
}

// requireReachable fails unless the bounds of all partitions are known, because a seek stores the offsets of all.
func requireReachable(state *topic.State) error {
	partitions := state.UnreachablePartitions()
	if len(partitions) == 0 {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "--seek: partitions %v of topic %s are unreachable: %v", partitions, state.Name, state.Unreachable[partitions[0]]).
		WithHint("No offset has changed. Run the command again when all partitions are reachable.")
}
