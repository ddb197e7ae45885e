package consume

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
	"skein/internal/base/sqllex"
)

const (
	// maxDecoders also bounds the batches between the one being read and the one being written.
	maxDecoders = 3
	// heartbeatInterval is the time without records after which a commit only stores the lag.
	heartbeatInterval = 4 * time.Second
	// probeInterval is how often the consumer asks for the partitions' ends, and publishes its offsets.
	probeInterval  = time.Second
	publishTimeout = 3 * time.Second
)

// decoded is a batch with its rows.
type decoded struct {
	*topic.Batch
	rows *records.Batch
	// continued says that the next records come from the same lane.
	continued bool
}

// lane leads through one decoder. Batches take the lanes in turn, which keeps their order.
type lane struct {
	in  chan *topic.Batch
	out chan decoded
}

// pipeline reads, decodes and writes the partitions of one assignment concurrently.
type pipeline struct {
	consumer   *consumer
	applier    *applier
	assignment topic.Assignment
	reach      *reach
	lanes      []lane
}

// runPipeline returns the error that has ended the pipeline.
func runPipeline(ctx context.Context, c *consumer, a *applier) error {
	p := &pipeline{consumer: c, applier: a, assignment: c.member.Assignment()}
	from, err := a.assign(p.assignment.Partitions)
	if err != nil {
		return err
	}
	a.tracker.resumed = maps.Clone(from)
	p.reach = newReach(p.assignment.Partitions, a.tracker.topicState())
	if err := p.probe(ctx); err != nil { // The reader needs a state that is newer than its positions.
		return err
	}
	state := a.tracker.topicState()
	waiting := p.reach.settle(state)
	held, err := a.stillEarly(ctx, p.assignment.Partitions)
	if err != nil {
		return err
	}
	for _, partition := range slices.Concat(waiting, held) {
		delete(from, partition)
	}
	if p.assignment.Joined {
		c.reportWaiting(state, waiting)
	}
	group, running := errgroup.WithContext(ctx)
	group.Go(func() error { return c.member.AwaitFailure(running) })
	if len(held) > 0 {
		group.Go(func() error { return c.awaitTurn(running, held) })
	}
	if len(from) > 0 {
		for range min(max(runtime.GOMAXPROCS(0)/2, 1), maxDecoders) {
			l := lane{make(chan *topic.Batch), make(chan decoded)}
			p.lanes = append(p.lanes, l)
			group.Go(func() error { return p.decode(running, l) })
		}
		group.Go(func() error { return p.read(running, state, from) })
		group.Go(func() error { return p.write(running) })
	}
	group.Go(func() error { return p.watch(running) })
	if p.assignment.Joined {
		table := a.session.Table()
		c.logf("consuming partitions %v of topic %s into %s", p.assignment.Partitions, c.Topic.Name, sqllex.QuoteName(table.Schema, table.Name))
		c.metrics.running.Set(1)
		defer c.metrics.running.Set(0)
	}
	if err = group.Wait(); ctx.Err() != nil {
		p.publish(ctx)
	}
	return err
}

func send[T any](ctx context.Context, to chan<- T, value T) error {
	select {
	case to <- value:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *pipeline) read(ctx context.Context, state *topic.State, from topic.Positions) error {
	reader, err := topic.NewReader(p.consumer.Topic, state, from)
	if err != nil {
		return err
	}
	defer reader.Close()
	if p.consumer.Records.MovesRows() {
		order, err := newMoveOrder(p.applier)
		if err != nil {
			return err
		}
		defer order.close()
		reader.Admit = order.admit
		if !p.consumer.Records.Debezium {
			reader.Identify = order.identify
		}
	}
	tombstones := tombstoneGuard{applier: p.applier, reader: reader}
	for i := 0; ; i++ {
		batch, err := reader.Read(ctx, p.consumer.size.limits(p.applier.writer.Table().Schema.NumFields()))
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		if err := tombstones.check(ctx); err != nil {
			return err
		}
		if p.consumer.Records.VersionBy != "" { // Few records then need to wait. See earlyRecords.
			batch.SortByTime()
		}
		if err := send(ctx, p.lanes[i%len(p.lanes)].in, batch); err != nil {
			return err
		}
	}
}

func (p *pipeline) decode(ctx context.Context, l lane) error {
	decoder, err := records.NewDecoder(p.applier.writer.Table(), p.consumer.Records)
	for err == nil {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case batch := <-l.in:
			err = l.decode(ctx, decoder, batch)
		}
	}
	return err
}

// decode passes on a batch, in parts if its rows are large.
func (l lane) decode(ctx context.Context, decoder *records.Decoder, batch *topic.Batch) error {
	for batch != nil {
		rows, err := decoder.DecodePrefix(ctx, batch.Records)
		if err != nil {
			return err
		}
		head, rest := batch.Split(rows.Records)
		if err := send(ctx, l.out, decoded{Batch: head, rows: rows, continued: rest != nil}); err != nil {
			return err
		}
		batch = rest
	}
	return nil
}

func (p *pipeline) write(ctx context.Context) (err error) {
	for i := 0; err == nil; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(heartbeatInterval):
			err = p.applier.apply(ctx, decoded{Batch: new(topic.Batch), rows: new(records.Batch)})
		case d := <-p.lanes[i%len(p.lanes)].out:
			err = p.applier.apply(ctx, d)
			if !d.continued {
				i++
			}
		}
	}
	return err
}

// watch follows the assignment and the topic's state.
func (p *pipeline) watch(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-p.assignment.Changed:
			return errReassigned
		case <-time.After(probeInterval):
		}
		if err := p.probe(ctx); err != nil {
			return err
		}
		p.publish(ctx)
		if standby := p.assignment.Joined && len(p.lanes) == 0; standby {
			p.consumer.metrics.progressed.Store(true)
		}
	}
}

func (p *pipeline) probe(ctx context.Context) error {
	state, err := p.consumer.inspector.State(ctx)
	if err == nil && p.reach.changed(state) { // The tracker must not see the bounds of a partition that no reader has checked.
		err = errReassigned
	}
	if err == nil && p.applier.writer.Lacks(state) { // No time may advance until the new partitions have offsets.
		err = errReassigned
	}
	if err == nil {
		err = p.applier.tracker.observe(state)
	}
	if err == nil && p.assignment.Joined {
		p.consumer.metrics.setLag(p.applier.tracker.after(nil))
	}
	return err
}

// publish shows the stored offsets to Kafka's tools. It outlasts ctx, because a cancelled request breaks the group's connection.
func (p *pipeline) publish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), publishTimeout)
	defer cancel()
	positions := topic.Positions{}
	for partition, progress := range p.applier.tracker.after(nil) {
		positions[partition] = progress.Position
	}
	if err := p.consumer.member.Publish(ctx, positions); err != nil {
		p.consumer.warnings.once(err.Error(), fmt.Sprintf("Kafka's tools show older offsets until a commit to the group succeeds: %v", err))
	}
}
