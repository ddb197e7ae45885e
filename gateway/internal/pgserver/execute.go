package pgserver

import (
	"cmp"
	"context"
	"strconv"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/gateway/internal/pgcodec"
	"skein/sql/bind"
	"skein/sqlstate"
)

// execute runs a portal, or sends its next rows. A limit of 0 means all rows. last means that Sync follows.
func (c *conn) execute(ctx context.Context, name string, limit int64, last bool) error {
	p, err := c.portalNamed(ctx, name)
	if err != nil {
		return err
	}
	if p.stmt.Script != nil {
		c.out.send(&pgproto3.EmptyQueryResponse{})
		return nil
	}
	status, err := c.engine.Status(ctx)
	if err != nil {
		return err
	}
	// The statements up to a Sync share an implicit transaction. A single statement needs none, and its portal ends
	// with the statement.
	alone := last && status == engine.Idle
	// A single write still needs a transaction if encoding its rows can fail, so that the failure rolls it back.
	if status == engine.Idle && (!last || p.stmt.Target != nil && p.stmt.Result != nil && pgcodec.MayRefuse(p.stmt.Result)) {
		c.epoch++
		if err := c.engine.BeginImplicit(ctx); err != nil {
			return err
		}
	}
	var end pgproto3.BackendMessage
	switch p.state {
	case bound:
		if err = c.rebind(ctx, p); err == nil {
			end, err = c.run(ctx, p, limit, alone)
		}
	case fetching:
		c.activity.run(p.stmt)
		err = c.withNotices(ctx, func(ctx context.Context) (err error) {
			end, err = c.resume(ctx, p, limit)
			return err
		})
	case exhausted:
		end, err = complete(p.stmt, 0), c.engine.CheckTransaction(ctx)
	case finished:
		err = cmp.Or[error](c.engine.CheckTransaction(ctx), sqlstate.New(sqlstate.ObjectNotInState, "portal %q cannot be run", name))
	}
	if err == nil {
		c.effects.EndStatement()
		c.out.send(end)
	}
	return err
}

// run runs a portal's statement, and sends its rows and notices. It returns the message that ends them. once means that
// the portal will not be executed again.
func (c *conn) run(ctx context.Context, p *portal, limit int64, once bool) (end pgproto3.BackendMessage, err error) {
	p.state, c.pipelined = finished, ""
	c.activity.run(p.stmt)
	if err := c.startPortals(ctx, p.stmt); err != nil {
		return nil, err
	}
	err = c.withNotices(ctx, func(ctx context.Context) error {
		if _, in := p.stmt.Bound.Statement.(*bind.CopyIn); in {
			end, err = c.copyIn(ctx, p)
			return err
		}
		r, err := c.start(ctx, p)
		if err != nil {
			return err
		}
		end, err = c.sendResult(ctx, p, r, limit, once)
		return err
	})
	return end, err
}

// start plans a portal's statement if it is a query, and otherwise runs it. The caller closes the result's Query.
func (c *conn) start(ctx context.Context, p *portal) (r engine.Result, err error) {
	c.epoch++
	err = c.engine.Execute(ctx, nil, p.stmt, p.args, nil, func(_ context.Context, result engine.Result) error {
		r = result
		return nil
	})
	return r, err
}

func (c *conn) sendResult(ctx context.Context, p *portal, r engine.Result, limit int64, once bool) (_ pgproto3.BackendMessage, err error) {
	if r.Warning != nil {
		c.notify(ctx, "WARNING", r.Warning)
	}
	switch {
	case r.RolledBack:
		return &pgproto3.CommandComplete{CommandTag: []byte(bind.Rollback)}, nil
	case p.stmt.Result == nil:
		r.Query.Close()
		return complete(p.stmt, r.Changed), nil
	case copyFormatOf(p.stmt) != nil:
		return c.copyOut(ctx, p.stmt, r.Query)
	// A query that has an effect needs a cursor to stop at the right row.
	case once && (limit == 0 || !p.stmt.HasEffect) || limit == 0 && p.cursor == nil:
		end, err := c.sendRows(ctx, p, r.Query, limit)
		if err == nil {
			p.state = exhausted
		}
		return end, err
	}
	if err := c.suspend(ctx, p, r); err != nil {
		return nil, err
	}
	return c.resume(ctx, p, limit)
}

// suspend gives a result to the portal's cursor.
func (c *conn) suspend(ctx context.Context, p *portal, r engine.Result) (err error) {
	if p.cursor == nil {
		p.cursor, err = c.engine.NewPortal(ctx, "", p.stmt, p)
		if err != nil {
			r.Query.Close()
			return err
		}
	}
	if err = c.engine.StartPortal(ctx, p.cursor, r); err == nil {
		p.state = fetching
	}
	return err
}

// resume sends the next rows of a portal's cursor.
func (c *conn) resume(ctx context.Context, p *portal, limit int64) (pgproto3.BackendMessage, error) {
	c.epoch++
	q, err := c.engine.Resume(ctx, p.cursor, cmp.Or(limit, bind.AllRows))
	if err != nil {
		return nil, err
	}
	return c.sendRows(ctx, p, q, limit)
}

// startPortals starts the named portals of queries before a statement that could change what they read, or that fetches
// from them. A portal thus never sees a write that its session has made after the Bind.
func (c *conn) startPortals(ctx context.Context, next *compiler.Statement) error {
	switch next.Bound.Statement.(type) {
	case *bind.Query, *bind.Transaction, *bind.CloseCursor:
		return nil
	}
	for len(c.unstarted) > 0 {
		p := c.unstarted[0]
		c.unstarted = c.unstarted[1:]
		if p.started() {
			continue
		}
		p.state = finished
		err := c.withNotices(ctx, func(ctx context.Context) error {
			if err := c.rebind(ctx, p); err != nil {
				return err
			}
			r, err := c.start(ctx, p)
			if err != nil {
				return err
			}
			return c.suspend(ctx, p, r)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// complete returns the CommandComplete of a statement that has returned or changed so many rows.
func complete(st *compiler.Statement, rows int64) *pgproto3.CommandComplete {
	tag := append(make([]byte, 0, 32), st.Command...)
	if st.Counted {
		tag = strconv.AppendInt(append(tag, ' '), rows, 10)
	}
	return &pgproto3.CommandComplete{CommandTag: tag}
}
