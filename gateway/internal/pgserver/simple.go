package pgserver

import (
	"context"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/engine"
	"skein/sqlstate"
)

// query runs the statements of a Query message. Several of them share a transaction.
func (c *conn) query(ctx context.Context, text string) error {
	c.statement = nil
	c.closePortal()
	if err := c.admit(ctx, text); err != nil {
		return err
	}
	st, err := c.engine.CompileTyped(ctx, &engine.Typed{Text: text})
	switch {
	case err != nil:
		return err
	case st.Script == nil:
		return c.simple(ctx, st, true)
	case st.Script.Len() == 0:
		c.out.send(&pgproto3.EmptyQueryResponse{})
	}
	script := st.Script
	for i := range script.Len() {
		if err = c.engine.BeginImplicit(ctx); err == nil {
			st, err = c.engine.CompileTyped(ctx, &engine.Typed{Text: script.Statement(i)})
		}
		if err == nil && i < script.Len()-1 {
			err = c.engine.CheckLeading(ctx, st)
		}
		if err == nil {
			err = c.simple(ctx, st, i == script.Len()-1)
		}
		if err != nil {
			return script.Position(i, err)
		}
	}
	return nil
}

// simple runs one statement of a Query message. The tag of the last one follows the commit.
func (c *conn) simple(ctx context.Context, st *compiler.Statement, last bool) error {
	if len(st.Params()) > 0 {
		return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", len(st.Params())).
			WithHint("A simple query has no parameters. Use the extended protocol, or PREPARE and EXECUTE.")
	}
	p := &portal{stmt: st, describes: true}
	if source := c.cursorOf(ctx, st); source != nil && source.Info().Binary {
		p.formats = []int16{pgproto3.BinaryFormat}
	}
	end, err := c.run(ctx, p, 0, true)
	if err == nil && last {
		err = c.endImplicit(ctx)
	}
	if err != nil {
		return err
	}
	c.effects.EndStatement()
	c.out.send(end)
	return c.flushIfFull()
}
