package routine

import (
	"context"
	"fmt"
	"sync/atomic"

	"skein/catalog"
	"skein/gateway/internal/plpgsql"
	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// A cursor variable holds the name of one of the session's cursors, which the client can therefore read too.

// unnamedCursors numbers the cursors that were opened without a name.
var unnamedCursors atomic.Int64

func (f *frame) setCursorArguments(ctx context.Context, call plpgsql.CursorCall) error {
	arguments := make([]value, len(call.Arguments))
	for i, e := range call.Arguments {
		var err error
		arguments[i], err = f.evaluate(ctx, e)
		if err != nil {
			return err
		}
	}
	for i, parameter := range call.Cursor.Parameters {
		t, err := f.typeOf(ctx, parameter)
		if err != nil {
			return err
		}
		f.cells[parameter.Slot].declare(t)
		if err := f.store(ctx, plpgsql.Target{Variable: parameter}, arguments[i]); err != nil {
			return err
		}
	}
	return nil
}

func (f *frame) openCursor(ctx context.Context, s *plpgsql.Open) error {
	v, query, scroll := s.Cursor.Variable, s.Query, s.Scroll
	if v.Cursor != nil {
		query.Static, scroll = v.Cursor.Query, v.Cursor.Scroll
		if err := f.setCursorArguments(ctx, s.Cursor); err != nil {
			return err
		}
	}
	if f.cells[v.Slot].value.isNull() {
		if v.Constant {
			return sqlstate.New(sqlstate.ErrorInAssignment, "variable %q is declared CONSTANT", v.Name)
		}
		name := fmt.Sprintf("<unnamed portal %d>", unnamedCursors.Add(1))
		if err := f.store(ctx, plpgsql.Target{Variable: v}, textValue(name)); err != nil {
			return err
		}
	}
	name, err := f.cursorName(v)
	if err != nil {
		return err
	}
	if scroll {
		name += " SCROLL"
	}
	result, err := f.open(ctx, query, "DECLARE "+name+" CURSOR FOR ", Want{})
	result.close()
	return err
}

// cursorName returns the SQL of the name in a cursor variable.
func (f *frame) cursorName(v *plpgsql.Variable) (string, error) {
	c := &f.cells[v.Slot]
	name, isText := c.value.Value.(string)
	switch {
	case c.declared == nil || c.declared.PseudoType != catalog.CursorType:
		return "", sqlstate.New(sqlstate.DatatypeMismatch, "variable %q must be of type cursor or refcursor", v.Name)
	case !isText:
		return "", sqlstate.New(sqlstate.NullValueNotAllowed, "cursor variable %q is null", v.Name)
	}
	return sqllex.QuoteName(name), nil
}

func (f *frame) runOnCursor(ctx context.Context, command string, v *plpgsql.Variable) (*rows, error) {
	name, err := f.cursorName(v)
	if err != nil {
		return nil, err
	}
	return f.runText(ctx, &plpgsql.SQL{Text: command + " " + name}, new(names), &caller{Run: f.Run, atomic: true}, Want{})
}

func (f *frame) fetch(ctx context.Context, s *plpgsql.Fetch) error {
	command := s.Kind + " " + s.Direction
	if s.Count != nil {
		count, err := f.evaluateAs(ctx, s.Count, integerType)
		if err != nil {
			return err
		}
		if count.isNull() {
			return sqlstate.New(sqlstate.NullValueNotAllowed, "relative or absolute cursor position is null")
		}
		command += fmt.Sprint(" ", count.Value)
	}
	result, err := f.runOnCursor(ctx, command+" FROM", s.Cursor)
	if err != nil {
		return err
	}
	defer result.close()
	f.rowCount = result.count
	f.setFound(result.count > 0)
	if s.Targets == nil {
		return nil
	}
	row, _, err := result.next(ctx)
	if err != nil {
		return err
	}
	return f.storeRow(ctx, s.Targets, row)
}

func (f *frame) closeCursor(ctx context.Context, s *plpgsql.Close) error {
	result, err := f.runOnCursor(ctx, "CLOSE", s.Cursor)
	result.close()
	return err
}
