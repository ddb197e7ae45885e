package consume

import (
	"context"
	"errors"
	"slices"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/records"
)

// prepare carries out --create, and returns the topic's state.
func (c *consumer) prepare(ctx context.Context, session *sink.Session) (*topic.State, error) {
	state, err := c.inspector.State(ctx)
	if err != nil || !c.Create {
		return state, err
	}
	if unused, err := session.Unused(ctx); err != nil || !unused {
		return state, err
	}
	columns, key, err := c.infer(ctx, state)
	if err != nil {
		return nil, err
	}
	statement, err := session.Create(ctx, columns, key, c.SortKey)
	if err != nil {
		return nil, err
	}
	c.Log(statement)
	return c.inspector.State(ctx)
}

// infer derives a table from the first batch that has a usable record.
func (c *consumer) infer(ctx context.Context, state *topic.State) (columns []records.Column, key []string, _ error) {
	c.reportWaiting(state, state.UnreachablePartitions())
	reader, err := topic.NewReader(c.Topic, state, state.Starts())
	if err != nil {
		return nil, nil, err
	}
	defer reader.Close()
	c.metrics.running.Set(1)
	defer c.metrics.running.Set(0)
	for sample := new(topic.Batch); ; {
		if columns, key, err = records.Infer(ctx, sample.Records, c.Records, c.PrimaryKey); !errors.Is(err, records.ErrNoSample) {
			return columns, key, err
		}
		if len(sample.Records) > 0 {
			c.warnings.once("sample", "the first records are of no use for --create; check --format: "+err.Error())
		} else {
			c.logf("waiting for records of topic %s, to infer the columns", c.Topic.Name)
		}
		if sample, err = c.awaitSample(ctx, reader, state); err != nil {
			return nil, nil, err
		}
	}
}

// awaitSample returns the next records. It fails with errReassigned if the reader no longer covers the topic.
func (c *consumer) awaitSample(ctx context.Context, reader *topic.Reader, state *topic.State) (*topic.Batch, error) {
	for {
		waiting, cancel := context.WithTimeout(ctx, heartbeatInterval)
		sample, err := reader.Read(waiting, c.size.limits(1))
		cancel()
		if err != nil || len(sample.Records) > 0 {
			return sample, err
		}
		now, err := c.inspector.State(ctx)
		if err != nil {
			return nil, err
		}
		if now.ID != state.ID || now.Partitions != state.Partitions || !slices.Equal(now.UnreachablePartitions(), state.UnreachablePartitions()) {
			return nil, errReassigned
		}
		if now.Empty() {
			c.metrics.setLag(nil)
		}
		c.metrics.progressed.Store(true)
	}
}
