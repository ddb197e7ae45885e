package pgserver

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// Bounds of the part of a pipeline that is collected before it runs.
const (
	maxCollected      = 8192    // executions
	maxCollectedBytes = 8 << 20 // of the messages, the held answers and the decoded values
	maxCollectTime    = 500 * time.Millisecond
	// valueBytes is about the memory that a decoded value takes beside its bytes.
	valueBytes = 100
)

// pacedAfter is the number of executions that would take so long alone that the pause of a pacedSocket does not matter.
const pacedAfter = 16

// errPaused ends a read when a pipeline has been collected for long enough. The next read goes on in the same message.
var errPaused = errors.New("the pipeline is due")

// pipeline collects the executions of one write that a client sends without waiting, so that they can run as a batch.
//
// Parse, Bind and Describe of that write depend on no earlier execution. They are answered at once, into the connection's
// output buffer, which is not sent meanwhile. Only Execute is put off. Any other message ends the pipeline, and so a client
// that sends Flush or Sync gets all answers.
type pipeline struct {
	source     string // the text of the write
	start      int    // where its answers begin in the output buffer
	executions []execution
	bytes      int
}

// execution is an Execute of the unnamed portal that has been put off.
type execution struct {
	portal    *portal
	statement *prepared // the unnamed one at that time
	answered  int       // the bytes of the pipeline's answers that precede its result
}

// runPipeline follows an Execute of the unnamed portal. It answers the next messages as long as they repeat that write, up to the bounds.
//
// The first execution has thus run alone. It has begun the transaction, and has locked the table against schema changes.
func (c *conn) runPipeline(ctx context.Context) error {
	first := c.portal
	if first == nil || first.from == nil || !c.startsExecution(ctx, c.peeked, first.from.source) || !c.engine.CanBatch(ctx, first.stmt) {
		return nil
	}
	p := &pipeline{source: first.from.source, start: len(c.out.buf)}
	refusal := c.collect(ctx, p)
	return cmp.Or(c.runCollected(ctx, p), refusal) // The error of a later message counts only if all executions succeed.
}

// startsExecution reports whether a message is an unnamed Parse or Bind of a text.
func (c *conn) startsExecution(ctx context.Context, m pgproto3.FrontendMessage, source string) bool {
	switch m := m.(type) {
	case *pgproto3.Parse:
		return m.Name == "" && m.Query == source
	case *pgproto3.Bind:
		from := c.parsed(ctx, m.PreparedStatement)
		return m.DestinationPortal == "" && from != nil && from.source == source
	}
	return false
}

// collect receives the messages of a pipeline. The error is that of the last message.
func (c *conn) collect(ctx context.Context, p *pipeline) error {
	settings, err := c.engine.CurrentSettings(ctx)
	if err != nil {
		return err
	}
	// The transaction counts as idle while no statement runs.
	wait := min(cmp.Or(settings.IdleInTransaction/4, maxCollectTime), maxCollectTime)
	c.collecting = p
	c.setReadDeadline(time.Now().Add(wait))
	defer func() {
		c.collecting = nil
		c.raw.paced.Store(false)
		c.setReadDeadline(time.Time{})
	}()
	for len(p.executions) < maxCollected && p.bytes+len(c.out.buf)-p.start < maxCollectedBytes && ctx.Err() == nil {
		m, err := c.receive()
		if err != nil { // The next receive repeats any error but errPaused.
			return nil
		}
		taken, err := c.take(ctx, p, m)
		if !taken {
			c.peeked = m
			return nil
		}
		c.release(m)
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// take handles a message if it belongs to a pipeline.
func (c *conn) take(ctx context.Context, p *pipeline, m pgproto3.FrontendMessage) (taken bool, _ error) {
	switch m := m.(type) {
	case *pgproto3.Parse:
		if !c.startsExecution(ctx, m, p.source) {
			return false, nil
		}
		if known := c.statement; known != nil && known.source == m.Query && slices.Equal(known.declared, m.ParameterOIDs) {
			c.out.send(&pgproto3.ParseComplete{})
			return true, nil
		}
		return true, c.parse(ctx, m)
	case *pgproto3.Bind:
		if !c.startsExecution(ctx, m, p.source) {
			return false, nil
		}
		p.bytes += valueBytes * len(m.Parameters)
		return true, c.bind(ctx, m)
	case *pgproto3.Describe:
		if m.ObjectType == 'P' && m.Name == "" {
			return true, c.describe(ctx, m)
		}
		if from := c.parsed(ctx, m.Name); m.ObjectType == 'S' && from != nil && from.source == p.source {
			return true, c.describe(ctx, m)
		}
	case *pgproto3.Execute:
		portal := c.portal
		if m.Portal != "" || portal == nil || portal.state != bound || int32(m.MaxRows) > 0 && portal.stmt.Result != nil {
			return false, nil
		}
		portal.state = finished
		p.executions = append(p.executions, execution{portal: portal, statement: c.statement, answered: len(c.out.buf) - p.start})
		return true, nil
	}
	return false, nil
}

// readPipeline is Read while a pipeline is collected.
func (c *conn) readPipeline(p []byte) (int, error) {
	c.raw.paced.Store(len(c.collecting.executions) >= pacedAfter)
	n, err := c.in.Read(p)
	c.collecting.bytes += n
	if errors.Is(err, os.ErrDeadlineExceeded) && c.termination() == nil {
		err = errPaused
	}
	return n, err
}

// setReadDeadline sets the socket's deadline, but keeps the one by which Terminate ends a read.
func (c *conn) setReadDeadline(deadline time.Time) {
	_ = c.socket.SetReadDeadline(deadline) // It fails only for a closed socket.
	if c.termination() != nil {
		_ = c.socket.SetReadDeadline(time.Now())
	}
}
