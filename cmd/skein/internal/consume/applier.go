package consume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
	"skein/sqlstate"
)

// searchTime is how long a transaction looks for refused records before it commits what it has.
const searchTime = 500 * time.Millisecond

// applier turns batches into transactions.
type applier struct {
	consumer *consumer
	session  *sink.Session
	writer   *sink.Writer
	tracker  tracker
	// decoder decodes the parts of a batch that the server has refused.
	decoder *records.Decoder
	// badFields are those that the server has refused as columns.
	badFields map[string]bool
	// times is nil until the open transaction needs it.
	times sink.PartitionTimes
}

func newApplier(ctx context.Context, c *consumer, session *sink.Session, state *topic.State) (*applier, error) {
	writer, err := session.Resume(ctx, state)
	if err != nil {
		return nil, err
	}
	if key := writer.Table().Key; c.PrimaryKey != nil && !slices.Equal(key, c.PrimaryKey) {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "table %s exists, and its primary key is %q", c.Table.Name, key).WithHint("Leave out --primary-key, or alter the table.")
	}
	c.reportNewPartitions(writer.GainedPartitions)
	decoder, err := records.NewDecoder(writer.Table(), c.Records)
	return &applier{consumer: c, session: session, writer: writer, tracker: tracker{state: state, goals: map[int32]*topic.State{}}, decoder: decoder}, err
}

// assign sets the partitions whose offsets each commit stores, and returns their positions.
func (a *applier) assign(partitions []int32) (topic.Positions, error) {
	positions, progress := topic.Positions{}, map[int32]sink.Progress{}
	for _, p := range partitions {
		at, ok := a.writer.Resumed(p)
		if !ok {
			return nil, fmt.Errorf("the group has assigned partition %d, which a broker does not know yet", p)
		}
		if state := a.tracker.topicState(); at.CaughtUp.IsZero() {
			at.CaughtUp, at.LoadEnd = state.At, state.Bounds[p].End
		}
		positions[p], progress[p] = at.Position, at
	}
	a.tracker.commit(progress)
	return positions, nil
}

// apply commits a batch. That takes one transaction, unless the server refuses many records.
func (a *applier) apply(ctx context.Context, d decoded) error {
	if a.badFields == nil || len(a.badFields) > maxColumns {
		a.badFields = map[string]bool{}
	}
	for s := newSearch(len(d.Records)); ; {
		if err := a.transact(ctx, d, s); err != nil {
			return err
		}
		if s.finished() {
			return a.writer.ExpireMoved(ctx)
		}
	}
}

// transact commits the next records of a batch.
func (a *applier) transact(ctx context.Context, d decoded, s *search) error {
	if err := a.evolve(ctx, d, s); err != nil {
		return err
	}
	if err := a.writer.Begin(ctx); err != nil {
		return err
	}
	a.times = nil
	start := *s
	accepted, rejects, err := a.settle(ctx, d, s)
	if err != nil {
		return err
	}
	if columns, stop := a.newColumns(accepted, rejects); len(columns) > 0 || stop > 0 { // The transaction has only shown which records deserve them.
		if err := a.writer.Rollback(ctx); err != nil {
			return err
		}
		*s = start
		if len(columns) == 0 {
			s.end = stop
			return nil
		}
		return a.addColumns(ctx, columns, d.rows)
	}
	s.end = s.total
	if err := a.keepCopies(ctx, d.Records, rejects); err != nil {
		return err
	}
	progress := a.tracker.after(d.Through(s.done))
	if s.held {
		holdAt(progress, &d.Records[s.done])
	}
	if err := a.writer.Commit(ctx, d.Records, rejects, progress); err != nil {
		return err
	}
	a.tracker.commit(progress)
	a.consumer.metrics.committed(s.done-start.done, len(rejects), progress)
	a.reportRejects(d.Records, rejects)
	a.notify(d.rows.Notices)
	for _, rows := range accepted {
		a.notify(rows.Notices)
		a.consumer.reportOrder(rows.Batch)
		a.report(rows.Batch)
	}
	if s.held {
		r := &d.Records[s.done]
		a.consumer.early[r.Partition] = earlyRecord{offset: r.Offset, waiting: true}
		a.consumer.warnings.once("early", "a partition waits for the others, which may have an earlier row that one of its records needs")
		return errReassigned
	}
	return nil
}

// settle applies or rejects records in the open transaction, until that should commit.
func (a *applier) settle(ctx context.Context, d decoded, s *search) (accepted []part, rejects []records.Reject, _ error) {
	for began, tries := time.Now(), 0; s.done < s.end && time.Since(began) < searchTime; tries++ {
		from, to := s.next()
		rows, err := a.rowsOf(ctx, d, from, to)
		if err != nil {
			return nil, nil, err
		}
		switch refusal, early, err := a.offer(ctx, d.Batch, d.Records[from:to], rows); {
		case err != nil:
			return nil, nil, err
		case early == 0:
			s.held = true
			return accepted, rejects, nil
		case early > 0:
			s.size = early
		case refusal == nil:
			s.accepted()
			accepted = append(accepted, part{rows, from})
			for _, r := range rows.Rejects {
				rejects = append(rejects, records.Reject{Record: from + r.Record, Err: r.Err})
			}
		case refusal.Code == sqlstate.ProgramLimitExceeded && tries > 0: // The limit may be the transaction's.
			return accepted, rejects, nil
		case s.refused():
			rejects = append(rejects, records.Reject{Record: from, Err: refusal})
		}
	}
	return accepted, rejects, nil
}

// offer applies some records of a batch, unless the server refuses one, or the one at the index early must wait. Otherwise early is -1.
func (a *applier) offer(ctx context.Context, batch *topic.Batch, all []records.Record, rows *records.Batch) (refusal *sqlstate.Error, early int, err error) {
	if err := a.writer.Plan(ctx, rows); err != nil {
		return nil, -1, err
	}
	if early, err := a.firstEarlyMove(ctx, batch, all, rows); early >= 0 || err != nil {
		return nil, early, err
	}
	refusal, err = a.writer.Apply(ctx, all, rows)
	if refusal == nil || len(all) > 1 || !errors.Is(refusal, records.ErrNoRow) {
		return refusal, -1, err
	}
	if waits, err := a.isEarly(ctx, batch, &all[0]); waits || err != nil {
		return nil, 0, err
	}
	return refusal, -1, err
}

// rowsOf decodes a part of a batch again, because a superseded record counts if its successor is refused.
func (a *applier) rowsOf(ctx context.Context, d decoded, from, to int) (*records.Batch, error) {
	if to-from == len(d.Records) {
		return d.rows, nil
	}
	return a.decoder.Decode(ctx, d.Records[from:to])
}
