package pgserver

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/pgcodec"
	"skein/gateway/internal/statement"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// portal is a statement with the values of its parameters.
type portal struct {
	from      *prepared // nil for a simple query and for a cursor of DECLARE
	values    pgcodec.Parameters
	formats   []int16 // of the result
	describes bool    // RowDescription precedes the rows

	stmt  *compiler.Statement // bound for the values' types; valid in epoch
	base  *compiler.Statement // the statement of from that stmt is a variant of
	args  [][]*planner.Literal
	epoch uint64

	// cursor registers a named portal in the session, and holds the rows of a portal that is fetched in parts. It is
	// nil otherwise.
	cursor *statement.Cursor
	state  portalState
}

type portalState int

const (
	bound     portalState = iota // The statement has not run.
	fetching                     // The cursor has the rows.
	exhausted                    // All rows were sent.
	finished                     // The statement has failed, or has no result set.
)

func (c *conn) bind(ctx context.Context, m *pgproto3.Bind) error {
	from, err := c.prepared(ctx, m.PreparedStatement)
	if err != nil {
		return err
	}
	return c.withNotices(ctx, func(ctx context.Context) error {
		style, err := c.style(ctx, nil)
		if err != nil {
			return err
		}
		return c.bindTo(ctx, m, from, pgcodec.Parameters{Style: style})
	})
}

// bindTo is bind with the message's statement, and with Parameters that have only the Style and maybe Parsers.
func (c *conn) bindTo(ctx context.Context, m *pgproto3.Bind, from *prepared, values pgcodec.Parameters) (err error) {
	if len(m.Parameters) != len(from.parameters) {
		return sqlstate.New(sqlstate.ProtocolViolation, "bind message supplies %d parameters, but prepared statement %q requires %d",
			len(m.Parameters), m.PreparedStatement, len(from.parameters))
	}
	if m.DestinationPortal == "" {
		c.closePortal()
	}
	values.OIDs, values.Formats, values.Values = from.parameters, m.ParameterFormatCodes, m.Parameters
	p := &portal{from: from, values: values, formats: m.ResultFormatCodes}
	for i, v := range m.Parameters { // The backend reuses their bytes, but not the slices.
		m.Parameters[i] = bytes.Clone(v)
	}
	if err := c.rebind(ctx, p); err != nil {
		return err
	}
	if err := c.resultOf(ctx, p.stmt).checkFormats(p.formats); err != nil {
		return err
	}
	if m.DestinationPortal == "" {
		c.portal = p
	} else {
		p.cursor, err = c.engine.NewPortal(ctx, m.DestinationPortal, p.stmt, p)
		if err != nil {
			return err
		} else {
			c.hasNamed = true
			if q, query := p.stmt.Bound.Statement.(*bind.Query); query && q.Copy == nil {
				c.unstarted = append(slices.DeleteFunc(c.unstarted, (*portal).started), p)
			}
		}
	}
	c.out.send(&pgproto3.BindComplete{})
	return nil
}

// started reports whether a named portal has run or was closed.
func (p *portal) started() bool { return p.state != bound || p.cursor.Closed() }

// rebind gives a portal the statement for the current metadata and privileges.
func (c *conn) rebind(ctx context.Context, p *portal) error {
	if p.stmt != nil && p.epoch == c.epoch {
		return nil
	}
	st, err := c.compiled(ctx, p.from)
	if err != nil {
		return err
	}
	if base := st; base != p.base {
		var args [][]*planner.Literal
		p.values.Style.OwnScales = st.Bound.OwnScales
		if st, args, err = c.engine.BindTyped(ctx, &p.from.Typed, st, &p.values); err == nil {
			err = p.from.check(st)
		}
		if err != nil {
			return err
		}
		p.stmt, p.base, p.args = st, base, args
	}
	p.epoch = c.epoch
	return nil
}

// portalNamed finds a portal, or a cursor of DECLARE.
func (c *conn) portalNamed(ctx context.Context, name string) (*portal, error) {
	if p := c.portal; name == "" && p != nil && (p.cursor == nil || !p.cursor.Closed()) {
		return p, nil
	}
	cursor, err := c.engine.Cursor(ctx, name)
	if err != nil {
		return nil, cmp.Or[error](c.engine.CheckTransaction(ctx),
			sqlstate.New(sqlstate.InvalidCursorName, "portal %q does not exist", name).WithHint("A portal ends with its transaction."))
	}
	if p, ok := cursor.Portal.(*portal); ok {
		return p, nil
	}
	return &portal{stmt: cursor.Statement(), cursor: cursor, state: fetching}, nil
}

// closePortal closes the unnamed portal.
func (c *conn) closePortal() {
	if c.portal != nil {
		c.portal.cursor.Close()
		c.portal = nil
	}
}

// closePortals closes the portals when no transaction is open. Cursors WITH HOLD stay.
func (c *conn) closePortals(ctx context.Context) error {
	if c.closePortal(); !c.hasNamed {
		return nil
	}
	s, err := c.engine.Session(ctx)
	for _, cursor := range s.Cursors() {
		if !cursor.Info().Hold {
			cursor.Close()
		}
	}
	c.unstarted, c.hasNamed = nil, false
	return err
}
