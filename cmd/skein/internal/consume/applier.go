package consume

import (
	"context"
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
}

func newApplier(ctx context.Context, c *consumer, session *sink.Session, state *topic.State) (*applier, error) {
	writer, err := session.Resume(ctx, state)
	if err != nil {
		return nil, err
	}
	if key := writer.Table().Key; c.PrimaryKey != nil && !slices.Equal(key, c.PrimaryKey) {
		return nil, sqlstate.New(sqlstate.InvalidTableDefinition, "table %s exists, and its primary key is %q", c.Table.Name, key).WithHint("Leave out --primary-key, or alter the table.")
	}
	decoder, err := records.NewDecoder(writer.Table(), c.Records)
	return &applier{consumer: c, session: session, writer: writer, tracker: tracker{state: state}, decoder: decoder}, err
}

// assign sets the partitions whose offsets each commit stores, and returns their positions.
func (a *applier) assign(partitions []int32) (topic.Positions, error) {
	positions, progress := topic.Positions{}, map[int32]sink.Progress{}
	for _, p := range partitions {
		at, ok := a.writer.Position(p)
		if !ok {
			return nil, fmt.Errorf("the group has assigned partition %d, which a broker does not know yet", p)
		}
		positions[p], progress[p] = at, sink.Progress{Position: at}
	}
	a.tracker.commit(progress)
	return positions, nil
}

// apply commits a batch. That takes one transaction, unless the server refuses many records.
func (a *applier) apply(ctx context.Context, d decoded) error {
	if err := a.addColumns(ctx, d.rows.Unknown); err != nil {
		return err
	}
	for s := newSearch(len(d.Records)); ; {
		if err := a.transact(ctx, d, s); err != nil {
			return err
		}
		if s.finished() {
			a.report(d.rows)
			return nil
		}
	}
}

// transact commits the next records of a batch.
func (a *applier) transact(ctx context.Context, d decoded, s *search) error {
	if err := a.writer.Begin(ctx); err != nil {
		return err
	}
	var rejects []records.Reject
	first := s.done
	for began := time.Now(); !s.finished() && time.Since(began) < searchTime; {
		more, err := a.tryNext(ctx, d, s)
		if err != nil {
			return err
		}
		rejects = append(rejects, more...)
	}
	progress := a.tracker.after(d.Through(s.done))
	if err := a.writer.Commit(ctx, d.Records, rejects, progress); err != nil {
		return err
	}
	a.tracker.commit(progress)
	a.consumer.metrics.committed(s.done-first, len(rejects), progress)
	a.reportRejects(d.Records, rejects)
	return nil
}

// tryNext offers the server the records that the search proposes, and returns those that are now known to be rejects.
func (a *applier) tryNext(ctx context.Context, d decoded, s *search) (_ []records.Reject, err error) {
	from, to := s.next()
	rows := d.rows
	if to-from < len(d.Records) { // Rows cannot be sliced: a superseded record counts again if its successor is refused.
		if rows, err = a.decoder.Decode(ctx, d.Records[from:to]); err != nil {
			return nil, err
		}
	}
	refusal, err := a.writer.Apply(ctx, rows.Steps)
	if err != nil {
		return nil, err
	}
	if refusal != nil {
		if found := s.refused(); found {
			return []records.Reject{{Record: from, Err: refusal}}, nil
		}
		return nil, nil
	}
	s.accepted()
	for i := range rows.Rejects {
		rows.Rejects[i].Record += from
	}
	return rows.Rejects, nil
}
