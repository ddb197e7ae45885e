package pgserver

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/pgcodec"
	"skein/internal/base/notice"
)

// Bounds of the part of a pipeline that is collected before it runs.
const (
	maxCollected      = 8192    // executions
	maxCollectedBytes = 8 << 20 // of the messages, the held answers and the decoded values
	maxCollectTime    = 500 * time.Millisecond
	// These are about the memory that a decoded value and a parsed statement take beside their messages.
	valueBytes, parsedBytes = 100, 2 << 10
)

// The pause of a pacedSocket delays the end of a pipeline, so it grows with the executions: by a small part of the time that
// each would take alone.
const (
	pausePerExecution  = 25 * time.Microsecond
	minPause, maxPause = time.Millisecond, 8 * time.Millisecond
)

// errPaused ends a read when a pipeline has been collected for long enough. The next read goes on in the same message.
var errPaused = errors.New("the pipeline is due")

// pipeline collects the executions of one write that a client sends without waiting, so that they can run as a batch.
//
// Parse, Bind and Describe of that write depend on no earlier execution. They are answered at once, into the connection's
// output buffer, which is not sent meanwhile. Only Execute is put off. Any other message ends the pipeline, and so a client
// that sends Flush or Sync gets all answers.
type pipeline struct {
	source     string               // the text of the write
	decoding   pgcodec.Parameters   // what its parameters share
	named      map[string]*prepared // the named statements with that text that it has used
	unnamed    *prepared            // of its last Parse, or nil
	start      int                  // where its answers begin in the output buffer
	executions []execution
	bytes      int
}

// pause returns the pause of the socket, or 0.
func (p *pipeline) pause() time.Duration {
	if pause := time.Duration(len(p.executions)) * pausePerExecution; pause >= minPause {
		return min(pause, maxPause)
	}
	return 0
}

// execution is an Execute of the unnamed portal that has been put off.
type execution struct {
	portal    *portal
	statement *prepared // the unnamed one at that time
	answered  int       // the bytes of the pipeline's answers that precede its result
}

// executePipeline is execute for the unnamed portal if no Sync follows. It also answers the next messages as long as they
// repeat that write, up to the bounds.
//
// The first execution runs alone, unless it continues an earlier pipeline. It begins the transaction, starts the named portals,
// and locks the table against schema changes.
func (c *conn) executePipeline(ctx context.Context, limit int64) error {
	var p *pipeline
	if c.mayPutOff(limit) && c.portal.from.source == c.pipelined && len(c.unstarted) == 0 {
		p = c.newPipeline(ctx)
	}
	if p != nil {
		c.putOff(p)
	} else if err := c.execute(ctx, "", limit, false); err != nil {
		return err
	} else if p = c.newPipeline(ctx); p == nil {
		return nil
	}
	if err := c.withNotices(ctx, func(noting context.Context) error {
		p.decoding.Style.Notices = notice.From(noting)
		refusal := c.collect(ctx, p)
		return cmp.Or(c.runCollected(ctx, p), refusal) // The error of a later message counts only if all executions succeed.
	}); err != nil {
		return err
	}
	c.pipelined = p.source
	return nil
}

// newPipeline returns nil unless the next message repeats the write of the unnamed portal, and that can run in batches.
func (c *conn) newPipeline(ctx context.Context) *pipeline {
	first := c.portal
	if first == nil || first.stmt.Target == nil {
		return nil
	}
	p := &pipeline{source: first.from.source, named: map[string]*prepared{}, start: len(c.out.buf)}
	if !c.startsExecution(ctx, p, c.peeked) || !c.engine.CanBatch(ctx, first.stmt) {
		return nil
	}
	p.decoding = pgcodec.Parameters{Style: first.values.Style, Parsers: pgcodec.Parsers{}}
	return p
}

// mayPutOff reports whether an Execute with a row limit would run the unnamed portal from its start to its end.
func (c *conn) mayPutOff(limit int64) bool {
	return c.portal != nil && c.portal.state == bound && (limit <= 0 || c.portal.stmt.Result == nil)
}

// putOff adds an Execute of the unnamed portal to a pipeline.
func (c *conn) putOff(p *pipeline) {
	c.portal.state = finished
	p.executions = append(p.executions, execution{portal: c.portal, statement: c.statement, answered: len(c.out.buf) - p.start})
}

// startsExecution reports whether a message is an unnamed Parse or Bind of a pipeline's write.
func (c *conn) startsExecution(ctx context.Context, p *pipeline, m pgproto3.FrontendMessage) bool {
	switch m := m.(type) {
	case *pgproto3.Parse:
		return m.Name == "" && m.Query == p.source
	case *pgproto3.Bind:
		return m.DestinationPortal == "" && c.statementIn(ctx, p, m.PreparedStatement) != nil
	}
	return false
}

// statementIn returns the statement that a Parse has given a name, or nil unless it is a pipeline's write.
func (c *conn) statementIn(ctx context.Context, p *pipeline, name string) *prepared {
	if known := p.named[name]; known != nil {
		return known
	}
	from := c.parsed(ctx, name)
	if from == nil || from.source != p.source {
		return nil
	}
	if name != "" {
		p.named[name] = from
	}
	return from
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
		c.raw.pause.Store(0)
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
		if !c.startsExecution(ctx, p, m) {
			return false, nil
		}
		if p.unnamed != nil && slices.Equal(p.unnamed.declared, m.ParameterOIDs) {
			c.out.send(&pgproto3.ParseComplete{})
			return true, nil
		}
		err := c.parse(ctx, m)
		p.unnamed, p.bytes = c.statement, p.bytes+parsedBytes
		return true, err
	case *pgproto3.Bind:
		if !c.startsExecution(ctx, p, m) {
			return false, nil
		}
		p.bytes += valueBytes * len(m.Parameters)
		return true, c.bindTo(ctx, m, c.statementIn(ctx, p, m.PreparedStatement), p.decoding)
	case *pgproto3.Describe:
		if m.ObjectType == 'P' && m.Name == "" || m.ObjectType == 'S' && c.statementIn(ctx, p, m.Name) != nil {
			return true, c.describe(ctx, m)
		}
	case *pgproto3.Execute:
		if m.Portal != "" || !c.mayPutOff(int64(int32(m.MaxRows))) {
			return false, nil
		}
		c.putOff(p)
		return true, nil
	}
	return false, nil
}

// readPipeline is Read while a pipeline is collected.
func (c *conn) readPipeline(p []byte) (int, error) {
	c.raw.pause.Store(int64(c.collecting.pause()))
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
