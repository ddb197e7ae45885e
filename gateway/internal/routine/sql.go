package routine

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/gateway/internal/compiler"
	"skein/gateway/internal/coordinator"
	"skein/gateway/internal/plpgsql"
	"skein/internal/metastore"
	"skein/planner"
	"skein/sql/bind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// compile compiles a statement, and runs the routines that it calls. args are the values of the client's parameters.
func (r *Run) compile(ctx context.Context, c *caller, request compiler.Request, args []*planner.Literal) (*compiler.Statement, error) {
	calls := bind.NewCalls(c)
	c.since, calls.Arguments, request.Calls = r.executed, args, calls
	st, err := r.Compiler.CompileForRoutine(ctx, r.env(), request)
	calls.Runner = nil
	switch {
	case calls.Failure != nil:
		return nil, calls.Failure
	case err != nil || len(calls.Results) == 0:
		return st, err
	}
	if _, isCall := st.Bound.Statement.(*bind.NoEffect); isCall || len(calls.Conditions) == 0 && constantsOf(st) != nil {
		return st, nil
	}
	request.Scope = st.Scope
	// The calls may have changed the catalog, and the conditions were bound before their values were known.
	if st, err = r.Compiler.CompileForRoutine(ctx, r.env(), request); err != nil {
		return nil, err
	}
	return st, c.checkUnchanged(bind.Plans(st.Bound.Statement)...)
}

// checkUnchanged refuses plans that read a table which the statement's calls have changed. In PostgreSQL they would not see
// those changes, but here they start after the calls.
func (c *caller) checkUnchanged(plans ...planner.Node) error {
	for _, plan := range plans {
		for _, t := range coordinator.ScannedTables(plan, nil) {
			if c.changed[t.ID] > c.since {
				return sqlstate.New(sqlstate.FeatureNotSupported, "reading table %s in a statement whose PL/pgSQL function changes it is not supported", t.QualifiedName()).
					WithHint("Call the function in a statement of its own.")
			}
		}
	}
	return nil
}

// constantsOf is constantRow for a statement.
func constantsOf(st *compiler.Statement) []planner.Expr {
	if query, ok := st.Bound.Statement.(*bind.Query); ok && query.Copy == nil && st.Bound.Timeless() {
		return constantRow(query.Node)
	}
	return nil
}

func (f *frame) namesOf(ctx context.Context, s *plpgsql.SQL) *names {
	conflict := f.program.Conflict
	if conflict == "" {
		conflict = f.setting(ctx, "variable_conflict")
	}
	return &names{in: f, scope: s.Scope, conflict: bind.Conflict(conflict)}
}

// evaluate computes an expression.
func (f *frame) evaluate(ctx context.Context, s *plpgsql.SQL) (value, error) {
	how := formulaBinder{func() (*parse.Statement, error) { return s.Parsed, nil }, bind.ValueBinder.Formula}
	if v, done, err := f.byFormula(ctx, formulaKey{node: s}, &names{in: f, scope: s.Scope}, how); done || err != nil {
		return v, err
	}
	found, err := f.runStatic(ctx, s, &caller{Run: f.Run, atomic: true}, Want{Limit: 2})
	if err != nil {
		return value{}, err
	}
	defer found.close()
	switch {
	case found.width() != 1:
		return value{}, sqlstate.New(sqlstate.SyntaxError, "query returned %d columns", found.width())
	case found.count > 1:
		return value{}, sqlstate.New(sqlstate.CardinalityViolation, "query returned more than one row")
	}
	row, _, err := found.next(ctx)
	if err != nil {
		return value{}, err
	}
	return value{Literal: row.fields[0]}, nil
}

// evaluateAs is evaluate with a conversion.
func (f *frame) evaluateAs(ctx context.Context, s *plpgsql.SQL, t *bind.VariableType) (value, error) {
	v, err := f.evaluate(ctx, s)
	if err != nil {
		return value{}, err
	}
	return f.convert(ctx, v, t)
}

// holds reports whether a condition is true.
func (f *frame) holds(ctx context.Context, s *plpgsql.SQL) (bool, error) {
	v, err := f.evaluateAs(ctx, s, booleanType)
	return v.Value == true, err
}

// runStatic runs SQL that is written out in the routine.
func (f *frame) runStatic(ctx context.Context, s *plpgsql.SQL, c *caller, want Want) (*rows, error) {
	return f.runText(ctx, s, f.namesOf(ctx, s), c, want)
}

// open runs a query. prefix precedes its text.
func (f *frame) open(ctx context.Context, q plpgsql.Query, prefix string, want Want) (*rows, error) {
	s, n, err := f.textOf(ctx, q)
	if err != nil {
		return nil, err
	}
	n.forClient = prefix != ""
	return f.runText(ctx, &plpgsql.SQL{Text: prefix + s}, n, &caller{Run: f.Run, atomic: true}, want)
}

// textOf returns the text of a query, and its variables.
func (f *frame) textOf(ctx context.Context, q plpgsql.Query) (string, *names, error) {
	if q.Static != nil {
		return q.Static.Text, f.namesOf(ctx, q.Static), nil
	}
	v, err := f.evaluate(ctx, q.Dynamic)
	if err != nil {
		return "", nil, err
	}
	text, present, err := f.text(ctx, v)
	if err == nil && !present {
		err = sqlstate.New(sqlstate.NullValueNotAllowed, "query string argument of EXECUTE is null")
	}
	n := &names{numbered: make([]value, len(q.Using))}
	for i := 0; i < len(q.Using) && err == nil; i++ {
		n.numbered[i], err = f.evaluate(ctx, q.Using[i])
	}
	return text, n, err
}

// runText runs one statement or several, and returns the result of the last.
func (f *frame) runText(ctx context.Context, s *plpgsql.SQL, n *names, c *caller, want Want) (_ *rows, err error) {
	f.running = s
	defer func() { err, f.running = f.located(ctx, err), nil }()
	defer n.seal()
	st, err := f.compile(ctx, c, compiler.Request{Text: s.Text, Variables: n}, nil)
	if err != nil {
		return nil, err
	}
	if st.Script == nil {
		return f.runCompiled(ctx, st, c.atomic, want)
	}
	last := new(rows)
	for i := range st.Script.Len() {
		last.close()
		own := &names{numbered: n.numbered, forClient: n.forClient}
		if last, err = f.runText(ctx, &plpgsql.SQL{Text: st.Script.Statement(i)}, own, c, want); err != nil {
			return nil, err
		}
	}
	return last, nil
}

func (f *frame) runCompiled(ctx context.Context, st *compiler.Statement, atomic bool, want Want) (*rows, error) {
	if err := f.checkAllowed(st); err != nil {
		return nil, err
	}
	if block, ok := st.Bound.Statement.(*bind.Do); ok {
		return new(rows), f.do(ctx, block.Source, atomic)
	}
	result := &rows{command: st.Command}
	if st.Result != nil {
		result.dt = arrow.StructOf(nullable(st.Result.Fields())...)
	}
	if exprs := constantsOf(st); exprs != nil {
		row, err := f.evaluateConstants(ctx, exprs)
		result.count, result.only = 1, row
		return result, err
	}
	_, setsMode := st.Bound.Statement.(*bind.Transaction)
	f.isUnused = f.isUnused && setsMode
	f.executed++
	f.formulas.outdate()
	done, err := f.Host.Execute(ctx, f.env(), st, nil, want)
	if err != nil {
		return nil, err
	}
	for _, t := range changedBy(st, f.Compiler.Catalog(f.tx)) {
		f.changed[t] = f.executed
	}
	result.count, result.buffer = done.Rows, done.Returning
	return result, nil
}

func nullable(fields []arrow.Field) []arrow.Field {
	for i, f := range fields {
		fields[i] = arrow.Field{Name: f.Name, Type: f.Type, Nullable: true}
	}
	return fields
}

// changedBy returns the tables whose rows a statement may have changed.
func changedBy(st *compiler.Statement, meta *metastore.MetaSnapshot) (ids []catalog.TableID) {
	var targets []*catalog.Table
	if truncate, ok := st.Bound.Statement.(*bind.Truncate); ok {
		targets = slices.Clone(truncate.Tables)
	}
	mayCascade := targets != nil
	for _, step := range compiler.AsSteps(st.Bound.Statement).Steps {
		if t, _ := step.Target(); t != nil {
			insert, _ := step.Statement.(*bind.Insert)
			targets, mayCascade = append(targets, t), mayCascade || insert == nil || insert.Conflict != nil
		}
	}
	for i := 0; i < len(targets); i++ {
		if slices.Contains(ids, targets[i].ID) {
			continue
		}
		ids = append(ids, targets[i].ID)
		if mayCascade {
			targets = append(targets, cascadesFrom(meta, targets[i])...)
		}
	}
	return ids
}

// checkAllowed refuses the statements that a routine cannot run.
func (f *frame) checkAllowed(st *compiler.Statement) error {
	if n := len(st.Params()); n > 0 {
		return sqlstate.New(sqlstate.UndefinedParameter, "there is no parameter $%d", n).
			WithHint("Only queries and statements that change rows take variables. Build other statements with format().")
	}
	withClient := sqlstate.New(sqlstate.FeatureNotSupported, "cannot COPY to/from client in PL/pgSQL")
	reads := false
	switch b := st.Bound.Statement.(type) {
	case *bind.Transaction:
		if b.Action != bind.SetTransaction {
			return sqlstate.New(sqlstate.FeatureNotSupported, "unsupported transaction command in PL/pgSQL").
				WithHint("Write COMMIT or ROLLBACK without EXECUTE. A block with EXCEPTION takes the place of a savepoint.")
		}
		if b.Isolation != "" && (!f.isUnused || f.savepoints > 0) {
			return sqlstate.New(sqlstate.ActiveTransaction, "SET TRANSACTION ISOLATION LEVEL must be called before any query").
				WithHint("In a routine, it can only follow COMMIT or ROLLBACK.")
		}
	case *bind.CopyIn:
		return withClient
	case *bind.Query:
		if b.Copy != nil {
			return withClient
		}
		reads = true
	case *bind.DeclareCursor, *bind.Fetch, *bind.Move, *bind.CloseCursor, *bind.Show:
		reads = true
	case *bind.Explain:
		reads = !st.HasEffect
	}
	if f.isReadOnly() && !reads {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s is not allowed in a non-volatile function", strings.TrimSuffix(st.Command, " 0")).
			WithHint("Declare the function VOLATILE.")
	}
	return nil
}

// execute runs a SQL statement, PERFORM or EXECUTE.
func (f *frame) execute(ctx context.Context, s *plpgsql.Execute) (err error) {
	want := Want{OnlyCount: true}
	if s.Into != nil {
		want = Want{Limit: 2}
	}
	var result *rows
	static := s.Query.Static
	if static == nil {
		result, err = f.open(ctx, s.Query, "", want)
	} else if s.Kind == "CALL" {
		result, err = f.runStatic(ctx, static, &caller{Run: f.Run, atomic: f.atomic, in: f, scope: static.Scope}, want)
	} else {
		result, err = f.runStatic(ctx, static, &caller{Run: f.Run, atomic: f.atomic || s.Kind != "DO"}, want)
	}
	if err != nil || s.Kind == "CALL" {
		result.close()
		return err
	}
	defer result.close()
	f.rowCount = result.count
	if static != nil && (result.dt != nil || result.changesRows()) {
		f.setFound(result.count > 0)
	}
	switch {
	case s.Into != nil:
		return f.into(ctx, s, result)
	case result.dt != nil && !s.Discards:
		return sqlstate.New(sqlstate.SyntaxError, "query has no destination for result data").
			WithHint("If you want to discard the results of a SELECT, use PERFORM instead.")
	}
	return nil
}

func (f *frame) into(ctx context.Context, s *plpgsql.Execute, result *rows) error {
	const tooMany = "query returned more than one row"
	takesOne := s.Into.Strict || s.Query.Static != nil && result.changesRows()
	switch {
	case result.dt == nil:
		return sqlstate.New(sqlstate.SyntaxError, "INTO used with a command that cannot return data")
	case result.count == 0 && s.Into.Strict:
		return sqlstate.New(sqlstate.NoDataFound, "query returned no rows")
	case result.count > 1 && takesOne:
		return sqlstate.New(sqlstate.TooManyRows, tooMany).WithHint("Make sure the query returns a single row, or use LIMIT 1.")
	case result.count > 1 && s.Query.Static != nil:
		f.rowCount = 1
		if err := f.extraCheck(ctx, "too_many_rows", sqlstate.TooManyRows, tooMany); err != nil {
			return err
		}
	}
	row, _, err := result.next(ctx)
	if err != nil {
		return err
	}
	return f.storeRow(ctx, s.Into.Targets, row)
}

// cascadesFrom returns the tables whose foreign keys change their rows when those of a table change.
func cascadesFrom(meta *metastore.MetaSnapshot, t *catalog.Table) (children []*catalog.Table) {
	changes := func(action catalog.ReferentialAction) bool {
		return action != catalog.NoAction && action != catalog.Restrict
	}
	for _, r := range meta.ReferencesTo(t.ID) {
		if changes(r.Key.OnDelete) || changes(r.Key.OnUpdate) {
			children = append(children, r.Child)
		}
	}
	return children
}
