package bind

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/eval"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/jsonbind"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	register((*binder).prepare)
	register((*binder).execute)
	registerOn((*binder).session, (*sessionBinder).deallocate)
}

// PreparedCatalog is a Catalog that provides the prepared statements of a session.
type PreparedCatalog interface {
	// Prepared returns a statement, or an error if the session has none of that name. A statement that is bound with
	// the result is valid for one execution in that session.
	Prepared(ctx context.Context, name string) (*Prepare, error)
}

// Prepare is PREPARE. A session keeps it, and each EXECUTE binds its text again.
type Prepare struct {
	Name string
	Text string // of the whole PREPARE statement
	// ParamTypes and ResultTypes are SQL names. ResultTypes is nil without a result set.
	ParamTypes, ResultTypes, ResultNames []string

	domains map[int]*catalog.Object // of the parameters that have one, from 0
	fixed   string                  // replaces Text in executions, unless it is empty; see WithFixedTimes
}

func (p *Prepare) substitute(*substitution) (Statement, error) { return p, nil }

// Deallocate removes a prepared statement, or all of them if Name is empty.
type Deallocate struct{ Name string }

func (d *Deallocate) substitute(*substitution) (Statement, error) { return d, nil }

func (b *sessionBinder) deallocate(stmt *pgquery.DeallocateStmt) (*Deallocate, error) {
	return &Deallocate{Name: stmt.Name}, nil
}

func (b *binder) prepare(*pgquery.PrepareStmt) (*Prepare, error) {
	s := b.Statement()
	p, bound, err := b.checkPrepare(s)
	if err == nil && b.Session.Semantics().Has(semantics.FixedTimeConstants) {
		p.fixed = ddltext.NewTimeFixer(b.Ctx, b.Session).Text(bound.notes, strings.Clone(s.Text[s.Start:s.End]), s.Start)
	}
	return p, err
}

// WithFixedTimes returns the statement's text in the form that a session stores when it prepares the statement. Under
// PostgreSQL's value rules, the time constants of a query or of DML are replaced, so that they do not depend on a later
// time zone or clock.
func (b *Bound) WithFixedTimes(ctx context.Context, session Session, text string) string {
	if target, _ := (Step{Statement: b.Statement}).Target(); !session.Semantics().Has(semantics.FixedTimeConstants) || target == nil && resultFields(b.Statement) == nil {
		return text
	}
	if b.notes.LacksTimes {
		return text
	}
	return ddltext.NewTimeFixer(ctx, session).Text(b.notes, text, 0)
}

// NeedsItsZone reports whether the statement has too many time constants for WithFixedTimes. Its text then keeps its
// meaning only in the time zone in which it was bound.
func (b *Bound) NeedsItsZone() bool { return b.notes.LacksTimes }

// checkPrepare binds a PREPARE without values for its parameters, and also returns its statement.
func (b *binder) checkPrepare(s *parse.Statement) (_ *Prepare, _ *Bound, err error) {
	stmt := s.Tree.GetPrepareStmt()
	var declared []arrow.DataType
	domains := map[int]*catalog.Object{}
	for i, n := range stmt.Argtypes {
		switch o, err := sqltype.FindDomain(b.Reporter, n.GetTypeName()); {
		case err != nil:
			return nil, nil, err
		case o != nil:
			declared, domains[i] = append(declared, o.Domain.Base.Type), o
			continue
		}
		var t sqltype.Type
		if name := n.GetTypeName(); jsonbind.IsPathType(name) {
			t.DataType = catalog.Text
		} else if name.Names[0].GetString_().GetSval() != "unknown" {
			if t, err = sqltype.ResolveValue(b.Reporter, name, b.Semantics.Has(semantics.PostgresCatalog)); err != nil {
				return nil, nil, err
			}
			t = b.Types.Decimals.Declared(t)
		}
		declared = append(declared, t.DataType)
	}
	bound, err := bindPreviewing(b.Ctx, s.WithTree(stmt.Query), b.Session, b.Env.Catalog, declared, 0)
	if err != nil {
		return nil, nil, err
	}
	p := &Prepare{Name: stmt.Name, Text: strings.Clone(strings.TrimSpace(s.Text[s.Start:s.End])), domains: domains}
	p.describe(bound)
	return p, bound, nil
}

// PrepareOf returns the PREPARE that corresponds to a statement that a protocol has prepared.
func PrepareOf(name, text string, bound *Bound) *Prepare {
	p := &Prepare{Name: name, Text: "PREPARE " + sqllex.QuoteName(name)}
	if p.describe(bound); len(p.ParamTypes) > 0 {
		p.Text += "(" + strings.Join(p.ParamTypes, ", ") + ")"
	}
	p.Text += " AS " + text
	return p
}

// describe records the types of the parameters and of the result.
func (p *Prepare) describe(bound *Bound) {
	for _, dt := range bound.Params {
		p.ParamTypes = append(p.ParamTypes, plainTypeName(dt))
	}
	for _, f := range resultFields(bound.Statement) {
		p.ResultTypes, p.ResultNames = append(p.ResultTypes, plainTypeName(f.Type)), append(p.ResultNames, f.Name)
	}
}

func plainTypeName(dt arrow.DataType) string {
	if sqltype.IsDecimalOrNumeric(dt) {
		return "numeric"
	}
	return sqltype.AliasName(dt)
}

func resultFields(s Statement) []arrow.Field {
	switch s := s.(type) {
	case *Query:
		return s.Schema.Fields()
	case *LockRows:
		return s.Schema.Fields()
	case *ModifyingWith:
		return resultFields(s.Steps[s.Main].Statement)
	}
	if _, returning := (Step{Statement: s}).Target(); returning != nil {
		return returning.Schema.Fields()
	}
	return nil
}

func (b *binder) execute(stmt *pgquery.ExecuteStmt) (Statement, error) {
	return bindPrepared(b, stmt, b.statement)
}

// bindPrepared calls bind with the statement that EXECUTE names. Its parameters stand for the arguments.
func bindPrepared[S Statement](b *binder, stmt *pgquery.ExecuteStmt, bind func(*pgquery.Node) (S, error)) (none S, _ error) {
	if b.prepared == nil {
		return none, b.Unsupported(-1, "EXECUTE outside a session")
	}
	kept, err := b.prepared.Prepared(b.Ctx, stmt.Name)
	if err != nil {
		return none, err
	}
	parsed, err := parse.Parse(cmp.Or(kept.fixed, kept.Text))
	if err != nil {
		return none, kept.locate(err)
	}
	now, open, err := b.checkPrepare(parsed[0])
	if err != nil {
		return none, kept.locate(err)
	}
	params := open.Params
	if !slices.Equal(now.ResultTypes, kept.ResultTypes) || !slices.Equal(now.ResultNames, kept.ResultNames) {
		return none, sqlstate.New(sqlstate.FeatureNotSupported, "cached plan must not change result type").
			WithHint("The result columns of %q have changed. DEALLOCATE it, and prepare it again.", stmt.Name).
			Because(sqlstate.ResultChanged, sqlstate.Object{})
	}
	if len(stmt.Params) != len(params) {
		return none, sqlstate.New(sqlstate.SyntaxError, "prepared statement %q takes %d parameters, but got %d", stmt.Name, len(params), len(stmt.Params))
	}
	args, err := b.Scalar.Constants(stmt.Params, "an argument of EXECUTE")
	for i := 0; i < len(args) && err == nil; i++ {
		// As in PostgreSQL, a parameter has no length, precision or scale.
		args[i], err = b.executeArgument(args[i], i+1, sqltype.Type{DataType: params[i], Unbounded: sqltype.IsDecimalOrNumeric(params[i]), Domain: now.domains[i]})
	}
	if err != nil {
		return none, err
	}
	parsed[0].ReplacesTable = b.ReplacesTable()
	parsed[0] = syntax.Spelled(parsed[0], b.Session.Semantics())
	defer b.Enter(parsed[0])()
	b.Types.Params.Arguments, b.Semantics = args, b.Session.Semantics()
	bound, err := bind(parsed[0].Tree.GetPrepareStmt().Query)
	return bound, kept.locate(err)
}

// locate names the prepared statement in an error, in place of a position in its text.
func (p *Prepare) locate(err error) error {
	cause, ok := errors.AsType[*sqlstate.Error](err)
	if !ok {
		return err
	}
	told := *cause
	told.Message, told.Position = told.Message+`, in prepared statement "`+p.Name+`"`, 0
	return &told
}

// executeArgument converts an argument to an expression that has one value in an execution.
func (b *binder) executeArgument(e planner.Expr, ordinal int, t sqltype.Type) (planner.Expr, error) {
	location := b.LocationOf(e)
	switch {
	case !typecheck.IsUntyped(e) && !sqltype.Assignable(e.Type(), t.DataType):
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, location, "parameter $%d is of type %s, but its argument is of type %s",
			ordinal, plainTypeName(t.DataType), plainTypeName(e.Type())).WithHint("Cast the argument.")
	case querybind.NeedsSession(e):
		return nil, b.Unsupported(location, "a sequence function in an argument of EXECUTE").WithHint("Call it in the prepared statement.")
	case planner.IsVolatile(e) && (b.Statement().Parameterized || planner.HasParams(e)):
		return nil, b.Unsupported(location, "a random value beside placeholders or the current time in EXECUTE").WithHint("Compute it in the prepared statement.")
	}
	e, err := b.Types.ExplicitCast(e, t, location)
	if err == nil && t.Domain != nil {
		e, err = querybind.AssignToDomain(b.Scalar, e, t.Domain, location)
	}
	if err != nil || planner.HasParams(e) {
		return e, err
	}
	value, err := eval.ConstUntil(b.Scalar.Ctx, e)
	return value, b.WithLocation(err, location)
}
