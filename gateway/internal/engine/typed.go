package engine

import (
	"cmp"
	"context"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/compiler"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// Typed is a statement of a Conn whose client may have declared the types of parameters. Its text is compiled
// again when the metadata changes. It is for one goroutine at a time.
type Typed struct {
	Text string
	// Declared has nil for a type that is to be inferred.
	Declared []arrow.DataType
	// FixedScales binds the text with the decimals of release 0.5.
	FixedScales bool

	stmt   *compiler.Statement
	caster arrowconv.Caster
	// unshaped is the result of withoutShapes for the statement unshapedOf.
	unshaped, unshapedOf *compiler.Statement
}

// Forget drops the compiled statement, to save memory.
func (t *Typed) Forget() { t.stmt, t.unshaped, t.unshapedOf = nil, nil, nil }

// CompileTyped returns the statement for the current metadata. In an aborted transaction, it refuses all
// statements but those that end the transaction or return to a savepoint.
func (e *Engine) CompileTyped(ctx context.Context, t *Typed) (*compiler.Statement, error) {
	st, err := e.compiler.CompileDeclared(ctx, t.stmt, t.Text, t.Declared, t.FixedScales)
	if err == nil {
		t.stmt = st
	}
	if sqlstate.CodeOf(err) == sqlstate.SyntaxError || err == nil && (st.Script != nil || endsFailure(st)) {
		return st, err
	}
	if refusal := e.CheckTransaction(ctx); refusal != nil {
		return nil, refusal
	}
	return st, err
}

func endsFailure(st *compiler.Statement) bool {
	b, ok := st.Bound.Statement.(*bind.Transaction)
	return ok && (b.Action == bind.Commit || b.Action == bind.Rollback || b.Action == bind.RollbackTo)
}

// CheckTransaction fails if the caller's transaction is aborted.
func (e *Engine) CheckTransaction(ctx context.Context) error {
	t, err := e.sessions.Transaction(ctx, nil)
	return cmp.Or(err, t.Refusal())
}

// BindTyped returns the variant of CompileTyped's statement that matches the values, and its parameter sets.
func (e *Engine) BindTyped(ctx context.Context, t *Typed, st *compiler.Statement, values Values) (*compiler.Statement, [][]*planner.Literal, error) {
	if len(st.Params()) == 0 {
		return st, nil, nil
	}
	if t.unshapedOf != st {
		t.unshaped, t.unshapedOf = e.withoutShapes(ctx, t, st), st
	}
	if t.unshaped != nil && !st.ReadsPast() {
		if literals, err := values.Literals(t.unshaped.Params()); err != nil || !slices.Contains(literals, nil) {
			return t.unshaped, [][]*planner.Literal{literals}, err
		}
	}
	args, err := values.Arguments(st.Params())
	if err != nil {
		return nil, nil, err
	}
	if slices.ContainsFunc(t.Declared, shapedByValue) {
		declared := slices.Clone(t.Declared)
		for i, dt := range declared {
			switch a := &args.Columns[i]; {
			case !shapedByValue(dt):
			case coltype.FixedType(a.Type).ID() == dt.ID() && a.Inexact == nil:
				declared[i] = st.TypeFor(i, a)
			case a.Type.ID() != arrow.NULL: // The value decides what it is cast to.
				declared[i] = nil
			}
		}
		if st, err = e.compiler.CompileDeclared(ctx, nil, t.Text, declared, t.FixedScales); err != nil {
			return nil, nil, err
		}
	}
	return e.compiler.Apply(ctx, nil, st, args, &t.caster)
}

// withoutShapes returns the variant of a statement that serves all values of the declared types, or nil if there is none.
// A plain numeric keeps its own scale, so a value that is only stored needs no variant of its own.
func (e *Engine) withoutShapes(ctx context.Context, t *Typed, st *compiler.Statement) *compiler.Statement {
	if !slices.ContainsFunc(t.Declared, shapedByValue) {
		return st
	}
	declared := slices.Clone(t.Declared)
	for i, dt := range declared {
		if !shapedByValue(dt) {
			continue
		}
		if !st.Bound.OwnScales || dt.ID() == arrow.LIST || st.Bound.ParamUse(i) != bind.ParamAssigned {
			return nil
		}
		declared[i] = coltype.Numeric
	}
	variant, err := e.compiler.CompileDeclared(ctx, nil, t.Text, declared, t.FixedScales)
	if err != nil { // BindTyped reports it for the types of the values.
		return nil
	}
	return variant
}

// shapedByValue reports whether each value of a declared type has its own precision or dimensions.
func shapedByValue(dt arrow.DataType) bool {
	return dt != nil && (arrow.IsDecimal(dt.ID()) || dt.ID() == arrow.LIST)
}
