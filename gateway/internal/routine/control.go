package routine

import (
	"context"
	"errors"
	"slices"

	"skein/gateway/internal/plpgsql"
	"skein/sqlstate"
)

// jump says how a statement has ended. The zero value leads to the next statement.
type jump struct {
	// to is the block or the loop that EXIT or CONTINUE names.
	to        *plpgsql.Label
	continues bool
	returns   bool
}

func (f *frame) statements(ctx context.Context, list []plpgsql.Statement) (jump, error) {
	for _, s := range list {
		f.place = s.Where()
		if end, err := f.statement(ctx, s); err != nil || end != (jump{}) {
			return end, f.located(ctx, err)
		}
	}
	return jump{}, nil
}

func (f *frame) statement(ctx context.Context, s plpgsql.Statement) (none jump, _ error) {
	if err := f.step(ctx); err != nil {
		return none, err
	}
	switch s := s.(type) {
	case *plpgsql.Block:
		return f.block(ctx, s)
	case *plpgsql.Choice:
		return f.choose(ctx, s)
	case *plpgsql.Loop:
		return f.while(ctx, s)
	case *plpgsql.ForRange:
		return f.forRange(ctx, s)
	case *plpgsql.ForRows:
		return f.forRows(ctx, s)
	case *plpgsql.ForEach:
		return f.forEach(ctx, s)
	case *plpgsql.Exit:
		return f.exit(ctx, s)
	case *plpgsql.Return:
		return jump{returns: !s.Next}, f.returnValue(ctx, s)
	case *plpgsql.ReturnQuery:
		return none, f.returnQuery(ctx, s)
	case *plpgsql.Assign:
		return none, f.assign(ctx, s)
	case *plpgsql.Execute:
		return none, f.execute(ctx, s)
	case *plpgsql.Raise:
		return none, f.raise(ctx, s)
	case *plpgsql.Assert:
		return none, f.assert(ctx, s)
	case *plpgsql.Diagnostics:
		return none, f.diagnostics(ctx, s)
	case *plpgsql.Open:
		return none, f.openCursor(ctx, s)
	case *plpgsql.Fetch:
		return none, f.fetch(ctx, s)
	case *plpgsql.Close:
		return none, f.closeCursor(ctx, s)
	case *plpgsql.EndTransaction:
		return none, f.endTransaction(ctx, s)
	}
	return none, sqlstate.New(sqlstate.InternalError, "statement type %T has no interpreter", s)
}

func (f *frame) block(ctx context.Context, b *plpgsql.Block) (end jump, err error) {
	for _, v := range b.Variables {
		f.place = plpgsql.Place{Line: v.Line, Kind: "declaration of " + v.Name}
		if err := f.initialize(ctx, v); err != nil {
			return jump{}, f.located(ctx, err)
		}
	}
	if b.Handlers == nil {
		end, err = f.statements(ctx, b.Body)
	} else {
		end, err = f.withHandlers(ctx, b)
	}
	if end.to == b.Label {
		end = jump{}
	}
	return end, err
}

// withHandlers runs the body of an exception block. No handler runs after an error that has aborted the whole transaction or ended
// the client's statement.
func (f *frame) withHandlers(ctx context.Context, b *plpgsql.Block) (end jump, _ error) {
	recovered, err := f.inSavepoint(ctx, func() (err error) {
		end, err = f.statements(ctx, b.Body)
		return err
	})
	cause, failed := errors.AsType[*sqlstate.Error](err)
	if !failed || !recovered || ctx.Err() != nil {
		return end, err
	}
	at := slices.IndexFunc(b.Handlers, func(h plpgsql.Handler) bool { return h.Catches(cause.Code) })
	if at < 0 {
		return end, err
	}
	if cause.Code == sqlstate.InsufficientPrivilege {
		f.Host.RecordDenial(ctx, f.env(), cause)
	}
	defer func(outer *caught) { f.handling = outer }(f.handling)
	f.handling = &caught{Error: cause}
	if f.raised.Error == cause {
		*f.handling = f.raised
	}
	f.cells[b.Code.Slot].declared, f.cells[b.Code.Slot].value = textType, textValue(string(cause.Code))
	f.cells[b.Message.Slot].declared, f.cells[b.Message.Slot].value = textType, textValue(cause.Message)
	return f.statements(ctx, b.Handlers[at].Body)
}

func (f *frame) choose(ctx context.Context, s *plpgsql.Choice) (jump, error) {
	if s.Subject != nil {
		subject, err := f.evaluate(ctx, s.Value)
		if err == nil {
			err = f.store(ctx, plpgsql.Target{Variable: s.Subject}, subject)
		}
		if err != nil {
			return jump{}, err
		}
	}
	for _, branch := range s.Branches {
		switch applies, err := f.holdsIfAny(ctx, branch.Condition); {
		case err != nil:
			return jump{}, err
		case applies:
			return f.statements(ctx, branch.Body)
		}
	}
	if s.MustMatch {
		return jump{}, sqlstate.New(sqlstate.CaseNotFound, "case not found").WithHint("CASE statement is missing ELSE part.")
	}
	return jump{}, nil
}

// holdsIfAny is holds for an optional condition.
func (f *frame) holdsIfAny(ctx context.Context, condition *plpgsql.SQL) (bool, error) {
	if condition == nil {
		return true, nil
	}
	return f.holds(ctx, condition)
}

func (f *frame) exit(ctx context.Context, s *plpgsql.Exit) (jump, error) {
	if applies, err := f.holdsIfAny(ctx, s.When); !applies {
		return jump{}, err
	}
	return jump{to: s.Label, continues: s.Continues}, nil
}
