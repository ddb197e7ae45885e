package compiler

import (
	"context"
	"slices"
	"strconv"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/sessionctx"
	"skein/gateway/internal/txn"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/sql/bind"
	"skein/sql/parse"
)

func (c sessionCatalog) Variables() bind.Variables { return c.in.Variables }

func (c sessionCatalog) Calls() *bind.Calls { return c.in.Calls }

// Request is a statement that is part of a routine, or that calls routines.
type Request struct {
	Text string
	// Declared has the types of a client's parameters.
	Declared []arrow.DataType
	// Variables is nil for a client's statement.
	Variables bind.Variables
	Calls     *bind.Calls
	// Scope is that of an earlier result for the same request, or nil. The statement keeps it, although its routines may have
	// changed the search path or the role.
	Scope *sessionctx.Scope
}

// CompileForRoutine compiles a statement for one execution, and runs the routines that it calls.
func (c *Compiler) CompileForRoutine(ctx context.Context, env txn.Env, r Request) (*Statement, error) {
	if r.Scope != nil {
		return c.bind(ctx, env, r.Scope.WithChangesOf(env.Tx), r.Text, c.cluster.Current().Version(), r.Declared)
	}
	in, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return nil, err
	}
	in = in.ForRoutine(r.Variables, r.Calls).WithArguments(r.Calls.Arguments).WithSurvey(false)
	return c.bind(ctx, env, in, r.Text, c.cluster.Current().Version(), r.Declared)
}

// CheckSameResult fails unless a statement has the result types that it was described with before its routines ran.
func (c *Compiler) CheckSameResult(ctx context.Context, tx *txn.Transaction, described, st *Statement) error {
	sameType := func(a, b arrow.Field) bool { return arrow.TypeEqual(a.Type, b.Type) }
	if slices.EqualFunc(described.Schema().Fields(), st.Schema().Fields(), sameType) {
		return nil
	}
	return c.ResultChanged(ctx, tx, st, "A function has changed a table of the statement, or has returned an array with other dimensions than it declares. Cast its result.")
}

// anySelect stands for the statement of a binder that binds none.
var anySelect = sync.OnceValues(func() ([]*parse.Statement, error) { return parse.Parse("SELECT 1") })

// BindValue calls f with a binder for the values of a routine. stmt may be nil. It reports whether what f has bound stays
// valid as long as ScopeVersion does not change.
func (c *Compiler) BindValue(ctx context.Context, env txn.Env, stmt *parse.Statement, variables bind.Variables, f func(bind.ValueBinder) error) (lasts bool, _ error) {
	in, err := c.sessions.Scope(ctx, env)
	if err != nil {
		return false, err
	}
	if stmt == nil {
		parsed, err := anySelect()
		if err != nil {
			return false, err
		}
		stmt = parsed[0]
	}
	env.State = c.withClock(ctx, env)
	reads := &sources{env: env, postgres: true}
	b := bind.NewValueBinder(env.Context(ctx), stmt, in.Session, c.catalog(in.ForRoutine(variables, nil), reads))
	err = f(b)
	return !reads.unversioned() && !b.ReadsClock(), err
}

// ScopeVersion identifies the caller's scope together with the version of the metadata. It is never empty.
func (c *Compiler) ScopeVersion(ctx context.Context, tx *txn.Transaction) (string, error) {
	in, err := c.sessions.CachedScope(ctx, tx)
	if err != nil {
		return "", err
	}
	return strconv.FormatUint(c.cluster.Current().Version(), 10) + in.Key, nil
}

// Catalog returns the present metadata with the changes of a transaction.
func (c *Compiler) Catalog(tx *txn.Transaction) *metastore.MetaSnapshot {
	preview, _ := tx.Preview()
	return preview.Apply(c.cluster.Current().Meta)
}

// ShownText returns the text for logs and listings. Text must keep the passwords in the body of a routine, to be bound again.
func (st *Statement) ShownText() string {
	if b, ok := st.Bound.Statement.(*bind.DefineObject); ok && b.Object.IsRoutine() && sqllex.MayHoldPassword(st.Text) {
		return sqllex.MaskStrings(st.Text)
	}
	return st.Text
}

// RunsRoutines reports whether the statement is a DO block, or calls a routine.
func (st *Statement) RunsRoutines() bool {
	switch st.Bound.Statement.(type) {
	case *bind.Do, *bind.WithCalls:
		return true
	}
	return false
}
