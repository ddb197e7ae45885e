// Package consume implements `skein consume`, which applies each record of a Kafka topic to a table exactly once.
//
// All state is in Skein: the offsets, and the notes of columns. An attempt reads them, and runs a pipeline until anything
// fails or changes. The next attempt shares no records with it, so no write is ever sent again. The consumer group only divides
// the work: package sink's compare-and-set keeps the table exact even if two processes read one partition.
package consume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"skein/cmd/skein/internal/consume/sink"
	"skein/cmd/skein/internal/consume/topic"
	"skein/cmd/skein/internal/ops"
	"skein/cmd/skein/internal/records"
	"skein/cmd/skein/internal/records/registry"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// The pause before a retry grows with the length of the outage, within these bounds.
const (
	minPause = 100 * time.Millisecond
	maxPause = 5 * time.Second
)

// quietRestarts is how often in a row sink.ErrStale counts as normal, as it is after a rebalance or an ALTER TABLE.
const quietRestarts = 3

// errReassigned ends an attempt whose partitions have changed, or have become reachable or unreachable.
var errReassigned = errors.New("the partitions have changed")

// Options are the command's flags.
type Options struct {
	Topic   topic.Config
	Table   client.Table
	Records records.Options

	Create     bool
	PrimaryKey []string
	SortKey    string
	AddColumns bool

	Group          string // "" for the default
	SessionTimeout time.Duration
	Metrics        string // an address, or ""
	Retry          time.Duration

	Dial func() (*client.Client, error)
	// Log is called from several goroutines.
	Log func(line string)
}

// consumer holds what outlasts an attempt.
type consumer struct {
	Options
	inspector *topic.Inspector
	metrics   *metrics
	warnings  warnings
	size      batchSize
	keys      keySample
	early     earlyRecords
	// deadlocked tells the next attempt to end the waits of early records.
	deadlocked atomic.Bool
	// member is nil until an attempt has found the table, which destination then identifies.
	member      *topic.Member
	destination string
}

func newConsumer(o Options) (*consumer, error) {
	if err := o.Records.Check(); err != nil {
		return nil, err
	}
	if o.AddColumns {
		o.Records.MaxColumns = maxColumns
	}
	o.Records.Widens, o.Records.Unsaved = o.Create || o.AddColumns, new(records.UnsavedNotes)
	inspector, err := topic.NewInspector(o.Topic)
	if err != nil {
		return nil, err
	}
	o.Topic = inspector.Config()
	return &consumer{Options: o, inspector: inspector, metrics: newMetrics(o.Topic.Name, o.Table), warnings: warnings{log: o.Log}, early: earlyRecords{}}, nil
}

func (c *consumer) close() {
	c.leave()
	c.inspector.Close()
}

func (c *consumer) logf(format string, args ...any) { c.Log(fmt.Sprintf(format, args...)) }

// Run consumes until ctx ends, which is no error.
func Run(ctx context.Context, o Options) error {
	c, err := newConsumer(o)
	if err != nil {
		return err
	}
	defer c.close()
	if o.Metrics != "" {
		_, stop, err := ops.ServeMetrics(o.Metrics, c.metrics.registry)
		if err != nil {
			return err
		}
		defer stop()
	}
	return c.retry(ctx)
}

// retry runs attempts until one fails for good, or until none has made progress for the time of --retry.
func (c *consumer) retry(ctx context.Context) error {
	var failingSince time.Time
	for stale := 0; ; {
		err := c.attempt(ctx)
		c.size.failed(err)
		if c.metrics.progressed.Swap(false) || failingSince.IsZero() {
			failingSince, stale = time.Now(), 0
		}
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, errReassigned):
			continue
		case errors.Is(err, sink.ErrStale) && stale < quietRestarts:
			stale++
			continue
		case !transient(err) || time.Since(failingSince) >= c.Retry:
			return err
		}
		c.metrics.errors.Inc()
		c.logf("trying again: %v", err)
		if time.Since(failingSince) > c.SessionTimeout { // Another consumer may be able to do the work.
			c.leave()
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(min(minPause+time.Since(failingSince), maxPause)):
		}
	}
}

// transientCodes complement client.MayRepeat.
var transientCodes = []sqlstate.Code{
	sqlstate.Deadlock, sqlstate.SessionExpired, sqlstate.IdleTransaction, sqlstate.FailedTransaction,
	sqlstate.DiskFull, sqlstate.TooManyConnections, sqlstate.AdminShutdown, sqlstate.ObjectInUse,
}

// transient reports whether a retry may succeed. An unclassified error, such as a network failure, counts as transient.
func transient(err error) bool {
	if e, ok := errors.AsType[*registry.Error](err); ok {
		return e.Temporary
	}
	e, classified := errors.AsType[*sqlstate.Error](err)
	return !classified || client.MayRepeat(err) || slices.Contains(transientCodes, e.Code) || slices.Contains(overloadCodes, e.Code)
}

func (c *consumer) attempt(ctx context.Context) error {
	skein, err := c.Dial()
	if err != nil { // Dial only checks the flags.
		return sqlstate.New(sqlstate.InvalidParameter, "%w", err)
	}
	if err = c.consumeWith(ctx, skein); skein.LogsInAgain(err) {
		return sqlstate.New(sqlstate.SessionExpired, "the login has ended: %v", err)
	}
	return err
}

func (c *consumer) open(ctx context.Context, skein *client.Client) (*sink.Session, error) {
	return sink.Open(ctx, skein, c.Table, c.Topic.Name, c.Records)
}

// connect opens a session with a connection of its own.
func (c *consumer) connect(ctx context.Context) (*sink.Session, error) {
	skein, err := c.Dial()
	if err != nil { // Dial only checks the flags.
		return nil, sqlstate.New(sqlstate.InvalidParameter, "%w", err)
	}
	return c.open(ctx, skein)
}

func (c *consumer) consumeWith(ctx context.Context, skein *client.Client) error {
	session, err := c.open(ctx, skein)
	if err != nil {
		return err
	}
	defer session.Close()
	state, err := c.prepare(ctx, session)
	if err != nil {
		return err
	}
	a, err := newApplier(ctx, c, session, state)
	if err != nil {
		return err
	}
	if err := c.join(session); err != nil {
		return err
	}
	return runPipeline(ctx, c, a)
}

// join joins the group, unless the consumer is a member for the same database.
func (c *consumer) join(session *sink.Session) (err error) {
	if c.member != nil && c.destination == session.Destination() {
		return nil
	}
	c.leave()
	c.destination = session.Destination()
	name := cmp.Or(c.Group, "skein."+session.Table().Schema+"."+session.Table().Name)
	c.member, err = topic.Join(c.Topic, topic.Group{Name: name, SessionTimeout: c.SessionTimeout, Destination: c.destination})
	return err
}

func (c *consumer) leave() {
	if c.member != nil {
		c.member.Close()
		c.member = nil
	}
}
