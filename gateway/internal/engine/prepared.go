package engine

import (
	"context"
	"hash/fnv"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/admission"
	"skein/gateway/internal/arrowconv"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/txn"
	"skein/internal/base/wire"
	"skein/planner"
	"skein/sqlstate"
)

// Definition is all that a gateway needs to compile a prepared statement.
type Definition struct {
	Text string
	// Untyped says that the text can only be compiled with the types of its arguments.
	Untyped bool
	// Result and Parameters are the fingerprints of the schemas that the client was given.
	Result, Parameters uint64
}

// Prepared is a prepared statement. Its text is compiled again when the metadata changes, so a plan never outlives its
// tables. A Prepared with only its Definition set is ready for use on any gateway. It belongs to no session, and needs
// no closing. After Prepare it is safe for concurrent use.
type Prepared struct {
	Definition

	mu     sync.Mutex
	stmt   *compiler.Statement // nil before it is compiled, and always if it is untyped
	caster arrowconv.Caster
	// mayWiden says that the statement used inferred columns when it was prepared.
	mayWiden bool
}

// Driver describes the limits of a client's driver.
type Driver interface {
	// NeedsSchemas reports whether the driver depends on the schemas that Prepare gives. Other drivers
	// bind values without a parameter schema, and take the result schema from each execution.
	NeedsSchemas(ctx context.Context) bool
	// Adapt may change the columns of the arguments before they are converted, or refuse them.
	Adapt(ctx context.Context, st *compiler.Statement, args arrowconv.Arguments) error
}

// PlainDriver is a Driver without limits.
type PlainDriver struct{}

// NeedsSchemas implements Driver.
func (PlainDriver) NeedsSchemas(context.Context) bool { return false }

// Adapt implements Driver.
func (PlainDriver) Adapt(context.Context, *compiler.Statement, arrowconv.Arguments) error { return nil }

// Prepare compiles p.Text and completes the Definition. The statement describes the result and the
// parameters. It is nil if the text is untyped.
func (e *Engine) Prepare(ctx context.Context, tx *txn.Transaction, p *Prepared, driver Driver) (*compiler.Statement, error) {
	stmt, err := e.Compile(ctx, tx, p.Text)
	if err != nil && (driver.NeedsSchemas(ctx) || !e.compiler.NeedsArguments(ctx, tx, p.Text, err)) {
		return nil, err
	}
	p.Untyped = stmt == nil
	if stmt != nil {
		p.describe(stmt)
	}
	return stmt, nil
}

// Restore is Prepare for a text that was accepted before, and whose Untyped is known.
func (e *Engine) Restore(ctx context.Context, p *Prepared) error {
	in, err := e.sessions.Scope(ctx, txn.Env{})
	if err != nil || p.Untyped {
		return err
	}
	stmt, err := e.compiler.CompileIn(ctx, txn.Env{}, in, p.Text)
	if err == nil {
		p.describe(stmt)
	}
	return err
}

// describe records the schemas of a statement as those that the client relies on.
func (p *Prepared) describe(stmt *compiler.Statement) {
	p.stmt, p.Result, p.Parameters = stmt, Fingerprint(stmt.Schema()), Fingerprint(stmt.ParameterSchema())
	p.mayWiden = stmt.UsesInferredColumns()
}

// Describe returns the statement that would run with the arguments, which may be empty.
func (e *Engine) Describe(ctx context.Context, tx *txn.Transaction, p *Prepared, args arrowconv.Arguments, driver Driver) (stmt *compiler.Statement, err error) {
	p.mu.Lock()
	stmt = p.stmt
	p.mu.Unlock()
	if stmt == nil || args.Sets > 0 {
		stmt, _, err = e.Bind(ctx, tx, p, args, driver)
	}
	return stmt, err
}

// Bind returns the statement for the current metadata and the types of the arguments, and its parameter
// sets. It fails if the statement no longer has the schemas that the client was given.
func (e *Engine) Bind(ctx context.Context, tx *txn.Transaction, p *Prepared, args arrowconv.Arguments, driver Driver) (*compiler.Statement, [][]*planner.Literal, error) {
	if err := e.admitCall(ctx, tx, p.Text); err != nil {
		return nil, nil, err
	}
	in, err := e.sessions.Scope(ctx, txn.Env{Tx: tx})
	if err != nil {
		return nil, nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	stmt := p.stmt
	switch {
	case p.Untyped:
		if stmt, err = e.compiler.CompileFor(ctx, tx, in, p.Text, &args, &p.caster); err != nil {
			return nil, nil, err
		}
	case stmt == nil || !e.compiler.IsCurrent(stmt, in):
		if stmt, err = e.compiler.CompileIn(ctx, txn.Env{Tx: tx}, in, p.Text); err != nil {
			return nil, nil, err
		}
		// The columns of files and of historical reads, and inferred ones, may change, if the driver takes the schema from each execution.
		follows := (stmt.ReadsFiles() || stmt.ReadsPast() || p.mayWiden) && !driver.NeedsSchemas(ctx)
		if !follows && Fingerprint(stmt.Schema()) != p.Result || Fingerprint(stmt.ParameterSchema()) != p.Parameters {
			return nil, nil, e.compiler.ResultChanged(ctx, tx, stmt, "The setting numeric_rules, or a table or file of the statement, has changed. Prepare the statement again.")
		}
		p.stmt = stmt
	}
	if !admission.IsFree(p.Text) { // Between its executions, nothing accounts for the constants of a long statement.
		p.stmt = nil
	}
	if err := driver.Adapt(ctx, stmt, args); err != nil {
		return nil, nil, err
	}
	applied, sets, err := e.compiler.Apply(ctx, tx, stmt, &args, &p.caster)
	if err == nil && applied.ReadsPast() && driver.NeedsSchemas(ctx) && !p.Untyped && Fingerprint(applied.Schema()) != p.Result {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "the table had other columns at that time than the prepared statement has").
			WithHint("Write the time of AS OF SYSTEM TIME into the text.")
	}
	return applied, sets, err
}

// Notices returns those of the statement without its arguments, which the client has got when it has prepared it.
func (p *Prepared) Notices() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stmt == nil {
		return nil
	}
	return p.stmt.Notices()
}

// Values are one set of parameters that arrives with its statement's text.
type Values interface {
	// Literals returns the values for parameters of the given types, with nil for each value that needs a cast. It
	// fails if the numbers of values and types differ.
	Literals(types []arrow.DataType) ([]*planner.Literal, error)
	// Arguments returns the values for a cast to the given types, which are nil if they are not known.
	Arguments(types []arrow.DataType) (*arrowconv.Arguments, error)
}

// BindText is Prepare and Bind in one step, for a statement that the client does not keep.
func (e *Engine) BindText(ctx context.Context, text string, values Values) (*compiler.Statement, [][]*planner.Literal, error) {
	in, err := e.sessions.Scope(ctx, txn.Env{})
	if err != nil {
		return nil, nil, err
	}
	var caster arrowconv.Caster
	st, err := e.compiler.CompileIn(ctx, txn.Env{}, in, text)
	if err != nil && e.compiler.NeedsArguments(ctx, nil, text, err) {
		var args *arrowconv.Arguments
		if args, err = values.Arguments(nil); err == nil {
			st, err = e.compiler.CompileFor(ctx, nil, in, text, args, &caster)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	literals, err := values.Literals(st.Params())
	if err != nil {
		return nil, nil, err
	}
	if !slices.Contains(literals, nil) && !st.ReadsPast() {
		return st, [][]*planner.Literal{literals}, nil
	}
	args, err := values.Arguments(st.Params())
	if err != nil {
		return nil, nil, err
	}
	return e.compiler.Apply(ctx, nil, st, args, &caster)
}

// Fingerprint hashes the names, types and nullability of a schema's fields. Clients take fingerprints
// to gateways of other releases, so it must not change.
func Fingerprint(schema *arrow.Schema) uint64 {
	var encoded []byte
	for i := range schema.NumFields() {
		f, nullable := schema.Field(i), byte(0)
		if f.Nullable {
			nullable = 1
		}
		encoded = append(wire.AppendString(wire.AppendString(encoded, f.Name), f.Type.String()), nullable)
	}
	h := fnv.New64a()
	h.Write(encoded)
	return h.Sum64()
}
