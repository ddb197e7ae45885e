package pgserver

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/effects"
	"skein/gateway/internal/engine"
	"skein/internal/base/notice"
	"skein/sqlstate"
)

// conn is the state of the message loop.
type conn struct {
	*client
	engine  *engine.Engine
	in      *input
	backend *pgproto3.Backend
	out     output

	peeked   pgproto3.FrontendMessage // a message that was read ahead, or nil
	broken   error                    // why no further message can be received
	skipping bool                     // an error has occurred since the last Sync
	where    string                   // the position in the data of COPY, as context for the next error, or ""
	reported [][2]string              // the settings that were last sent in ParameterStatus
	zoneName string
	zone     *time.Location // of zoneName, or nil

	statement  *prepared // the unnamed one, or nil
	portal     *portal   // the unnamed one, or nil
	unstarted  []*portal // named portals of queries that have no snapshot yet
	hasNamed   bool      // there may be named portals
	collecting *pipeline // whose messages are being received, or nil
	pipelined  string    // the write of the last pipeline, or "" once another statement has run or the transaction has ended
	// epoch changes whenever the connection runs a statement or waits for its client. A statement that was compiled in
	// the current epoch need not be revalidated.
	epoch uint64

	releaseText func() // ends the turn of a long text; it may be nil
}

// Read is the source of the backend.
func (c *conn) Read(p []byte) (int, error) {
	c.epoch++
	if c.collecting != nil {
		return c.readPipeline(p)
	}
	return c.in.Read(p)
}

// serve answers a client's messages until the connection ends. The caller sends an error that has a
// SQLSTATE as FATAL, and closes the session and the socket.
func (s *Server) serve(client *client) error {
	c := &conn{client: client, engine: s.cfg.Engine, out: output{socket: client.socket, life: client.life}}
	c.in = newInput(c.socket, c.session.Cancel)
	defer c.in.timer.Stop()
	defer context.AfterFunc(c.life, c.out.limitWrite)()
	defer c.closePortal()
	defer c.endTurn()
	c.backend = pgproto3.NewBackend(c, nil)
	c.backend.SetMaxBodyLen(maxMessage)
	for err := c.ready(); ; {
		var m pgproto3.FrontendMessage
		if err == nil {
			m, err = c.receive()
		}
		if _, last := m.(*pgproto3.Terminate); last || err != nil {
			_ = c.out.flush() // The connection ends in any case.
			return err
		}
		switch m.(type) {
		case *pgproto3.CopyData, *pgproto3.CopyDone, *pgproto3.CopyFail: // They may follow a COPY that has failed.
			c.release(m)
			continue
		}
		if c.idle.Load() {
			err = c.setIdle(false)
		}
		if err == nil {
			err = cmp.Or(c.answer(m), c.flushIfFull())
		}
	}
}

func (c *conn) flushIfFull() error {
	if len(c.out.buf) >= flushBytes {
		c.epoch++
	}
	return c.out.flushIfFull()
}

// receive returns the next message, which is valid until the next call. Its first error is final, unless it is errPaused.
func (c *conn) receive() (m pgproto3.FrontendMessage, err error) {
	m, c.peeked = c.peeked, nil
	if m != nil || c.broken != nil {
		return m, c.broken
	}
	m, err = c.backend.Receive()
	if errors.Is(err, errPaused) {
		return nil, err
	}
	_, ofSocket := errors.AsType[net.Error](err)
	_, tooLarge := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](err)
	c.broken = err
	if err != nil && !ofSocket && !tooLarge && !errors.Is(err, io.ErrUnexpectedEOF) {
		c.broken = sqlstate.New(sqlstate.ProtocolViolation, "invalid message: %w", err)
	}
	return m, c.broken
}

// syncFollows waits for the next message, and reports whether it is Sync.
func (c *conn) syncFollows() (bool, error) {
	m, err := c.receive()
	c.peeked = m
	_, sync := m.(*pgproto3.Sync)
	return sync, err
}

// answer handles one message. An error ends the connection.
func (c *conn) answer(m pgproto3.FrontendMessage) error {
	defer c.release(m)
	if _, sync := m.(*pgproto3.Sync); c.skipping && !sync {
		return nil
	}
	switch m := m.(type) {
	case *pgproto3.Parse:
		return c.call(func(ctx context.Context) error { return c.parse(ctx, m) })
	case *pgproto3.Bind:
		return c.call(func(ctx context.Context) error { return c.bind(ctx, m) })
	case *pgproto3.Describe:
		return c.call(func(ctx context.Context) error { return c.describe(ctx, m) })
	case *pgproto3.Execute:
		name, limit := m.Portal, max(int64(int32(m.MaxRows)), 0)
		last, err := c.syncFollows()
		if err != nil {
			return err
		}
		return c.call(func(ctx context.Context) error {
			if last || name != "" {
				return c.execute(ctx, name, limit, last)
			}
			return c.executePipeline(ctx, limit)
		})
	case *pgproto3.Close:
		return c.call(func(ctx context.Context) error { return c.close(ctx, m) })
	case *pgproto3.Flush:
		c.endTurn() // The client may now stay idle without a Sync.
		c.epoch++
		return c.out.flush()
	case *pgproto3.Sync:
		return c.ready()
	case *pgproto3.Query:
		return c.request(func(ctx context.Context) error { return c.query(ctx, m.String) })
	case *pgproto3.FunctionCall:
		return c.request(func(context.Context) error {
			return sqlstate.New(sqlstate.FeatureNotSupported, "the FunctionCall message is not supported").
				WithHint("Call the function in a SELECT. Use BYTEA instead of large objects.")
		})
	}
	return sqlstate.New(sqlstate.ProtocolViolation, "unexpected authentication message after the login")
}

// release clears a message. The backend keeps messages for reuse, and would otherwise retain a buffer of any size.
func (c *conn) release(m pgproto3.FrontendMessage) {
	if m == c.peeked {
		return
	}
	switch m := m.(type) {
	case *pgproto3.Query:
		*m = pgproto3.Query{}
	case *pgproto3.Parse:
		*m = pgproto3.Parse{}
	case *pgproto3.Bind:
		*m = pgproto3.Bind{}
	case *pgproto3.CopyData:
		*m = pgproto3.CopyData{}
	case *pgproto3.FunctionCall:
		*m = pgproto3.FunctionCall{}
	}
}

// request is like call, for a message that needs no Sync.
func (c *conn) request(f func(context.Context) error) error {
	if err := c.call(f); err != nil {
		return err
	}
	return c.ready()
}

// call runs f as one call of the session, and sends its error to the client. It returns only the errors that
// end the connection.
func (c *conn) call(f func(context.Context) error) error {
	ctx, done, err := c.session.Call()
	if err != nil {
		return err
	}
	defer done()
	if err := c.in.failure(); err != nil { // A later failure cancels the call.
		return err
	}
	if err = c.engine.Report(ctx, f(ctx)); err == nil {
		return nil
	}
	if sqlstate.CodeOf(err) == sqlstate.UnknownTxnOutcome {
		effects.Note(ctx) // An error that ends the connection must not hide this one.
	}
	if errors.Is(context.Cause(ctx), errShutdown) {
		return errShutdown
	}
	if fatal := cmp.Or(c.termination(), c.broken, c.out.err, c.in.failure()); fatal != nil {
		return fatal
	}
	failure := c.withRestoreHint(ctx, clientError(err, c.effects.Extent()))
	c.engine.Fail(context.WithoutCancel(ctx), err)
	response := errorResponse("ERROR", failure)
	response.Where, c.where = cmp.Or(response.Where, sendable(c.where)), ""
	c.out.send(response)
	c.skipping = true
	c.epoch++
	return c.out.flush()
}

// endImplicit ends the transaction that the statements of a request share, if there is one.
func (c *conn) endImplicit(ctx context.Context) error {
	c.epoch++
	return c.withNotices(ctx, c.engine.EndImplicit)
}

const generalWarning sqlstate.Code = "01000"

// withNotices runs f, and sends its notices.
func (c *conn) withNotices(ctx context.Context, f func(context.Context) error) error {
	notices := notice.List{Send: c.raise}
	err := f(notice.With(ctx, &notices))
	for _, text := range notices.All() {
		if text, warns := strings.CutPrefix(text, notice.WarningPrefix); warns {
			c.notify(ctx, "WARNING", sqlstate.New(generalWarning, "%s", text))
		} else {
			c.notify(ctx, "NOTICE", sqlstate.New(successfulCompletion, "%s", text))
		}
	}
	return err
}

// ready ends a request. It sends the settings that have changed, and ReadyForQuery.
func (c *conn) ready() error {
	told := false
	status := func(ctx context.Context) error {
		told = true
		return c.sendStatus(ctx)
	}
	err := c.call(func(ctx context.Context) error {
		if err := c.endImplicit(ctx); err != nil {
			return err
		}
		return status(ctx)
	})
	if err == nil && !told {
		err = c.call(status)
	}
	c.skipping = false
	if err != nil {
		return err
	}
	return cmp.Or(c.out.flush(), c.setIdle(true))
}

var statusBytes = [...]byte{engine.Idle: 'I', engine.Active: 'T', engine.Aborted: 'E'}

func (c *conn) sendStatus(ctx context.Context) error {
	status, err := c.engine.Status(ctx)
	if err == nil && status == engine.Idle {
		err = c.closePortals(ctx)
	}
	var settings [][2]string
	if err == nil {
		settings, err = c.engine.ReportedSettings(ctx)
	}
	if err != nil {
		c.broken = err // The client would wait for ReadyForQuery.
		return err
	}
	for i, s := range settings {
		if i >= len(c.reported) || c.reported[i] != s {
			c.out.send(&pgproto3.ParameterStatus{Name: s[0], Value: s[1]})
		}
	}
	c.reported = settings
	if status != engine.Active {
		c.pipelined = ""
	}
	c.activity.endRequest(status, settings)
	c.effects.EndRequest()
	c.shrink()
	c.out.send(&pgproto3.ReadyForQuery{TxStatus: statusBytes[status]})
	return nil
}
