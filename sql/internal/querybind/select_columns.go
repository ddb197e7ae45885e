package querybind

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"sync"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

const invalidRegex sqlstate.Code = "2201B"

// columnsBinder binds the parts of a SELECT that call COLUMNS.
type columnsBinder struct{ *Selection }

// pick is a column that a call of COLUMNS stands for.
type pick struct {
	Target
	groups []string // the name, and then the groups of the regular expression
}

// columnsCalls returns the calls of COLUMNS in an expression, outside its subqueries.
func (s columnsBinder) columnsCalls(n *pgquery.Node) (calls []*pgquery.FuncCall, _ error) {
	if !s.Binder.Statement().MayCallColumns() {
		return nil, nil
	}
	for _, f := range parse.FindOwn[*pgquery.FuncCall](n) {
		_, isUnpacked := s.Binder.Scalar.picked[f]
		if name := syntax.Strings(f.Funcname); slices.Equal(name, []string{"columns"}) && !isUnpacked {
			if own, err := s.Binder.Resolver.FindObjects(privilege.Function, name, f.Location); len(own) > 0 || err != nil {
				return nil, err
			}
			calls = append(calls, f)
		}
	}
	return calls, nil
}

// eachColumn calls bind once for each column that some calls of COLUMNS stand for.
func (s columnsBinder) eachColumn(calls []*pgquery.FuncCall, bind func(pick) error) error {
	lists := make([][]pick, len(calls))
	for i, f := range calls {
		var err error
		lists[i], err = s.picks(f)
		if err != nil {
			return err
		}
		if !slices.EqualFunc(lists[i], lists[0], func(a, b pick) bool { return a.Name == b.Name }) {
			return s.Binder.Unsupported(f.Location, "an expression whose calls of COLUMNS have different columns")
		}
	}
	picked := s.Binder.Scalar.pickedColumns()
	defer func() {
		for _, f := range calls {
			delete(picked, f)
		}
	}()
	for at, p := range lists[0] {
		for i, f := range calls {
			picked[f] = lists[i][at].Target
		}
		if err := bind(p); err != nil {
			return err
		}
	}
	return nil
}

func (b *ExprBinder) pickedColumns() map[*pgquery.FuncCall]Target {
	if b.picked == nil {
		b.picked = map[*pgquery.FuncCall]Target{}
	}
	return b.picked
}

// picks returns the columns of a call of COLUMNS, in the order of FROM.
func (s columnsBinder) picks(f *pgquery.FuncCall) (picks []pick, err error) {
	var arg *pgquery.Node
	if len(f.Args) == 1 {
		arg = f.Args[0]
	}
	star := &pgquery.Node{Node: &pgquery.Node_AStar{AStar: &pgquery.A_Star{}}}
	list := []*pgquery.Node{pgquery.MakeResTargetNodeWithVal(pgquery.MakeColumnRefNode([]*pgquery.Node{star}, f.Location), f.Location)}
	elements := arg.GetAArrayExpr().GetElements()
	if call := arg.GetFuncCall(); slices.Equal(syntax.Strings(call.GetFuncname()), []string{"list_value"}) {
		elements = call.Args
	}
	var pattern *regexp.Regexp
	var names []string
	switch {
	case s.Binder.OnlyFields(f, "funcname", "args", "agg_star") != nil:
		return nil, s.columnsUsage(f.Location)
	case f.AggStar, isLambda(arg):
	case syntax.EndsInStar(arg):
		list[0].GetResTarget().Val = arg
	case arg.GetSubLink() != nil && s.Binder.Statement().Added(arg.GetSubLink().Location):
		list = arg.GetSubLink().Subselect.GetSelectStmt().GetTargetList()
	case arg.GetAConst().GetSval() != nil:
		if pattern, err = regexp.Compile(arg.GetAConst().GetSval().Sval); err != nil {
			return nil, s.Binder.ErrorAt(invalidRegex, f.Location, "COLUMNS has an invalid regular expression: %v", err)
		}
	case len(elements) > 0:
		for _, n := range elements {
			if n.GetAConst().GetSval() == nil {
				return nil, s.columnsUsage(syntax.Location(n))
			}
			name, err := s.Binder.MatchColumn(n.GetAConst().GetSval().Sval, f.Location, NamesOf(s.From.Scope.Columns))
			if err == nil && len(find(s.From.Scope.Columns, name)) == 0 {
				err = s.Binder.Scalar.Columns.NoColumn(name, name, s.From.Scope.Columns, syntax.Location(n))
			}
			if err != nil {
				return nil, err
			}
			names = append(names, name)
		}
	default:
		return nil, s.columnsUsage(f.Location)
	}
	all := &Selection{Binder: s.Binder, Stmt: &pgquery.SelectStmt{TargetList: list}, From: s.From, Context: &ExprContext{Scope: s.From.Scope, Clause: "COLUMNS"}, candidates: true}
	if err := all.SelectList(nil); err != nil {
		return nil, err
	}
	for _, t := range all.Targets {
		p := pick{t, []string{t.Name}}
		if pattern != nil {
			groups := pattern.FindStringSubmatch(t.Name)
			if groups == nil {
				continue
			}
			p.groups = append(p.groups, groups[1:]...)
		}
		wanted := names == nil || slices.Contains(names, t.Name)
		if isLambda(arg) {
			if wanted, err = s.holdsForName(arg, t.Name); err != nil {
				return nil, err
			}
		}
		if wanted {
			s.Binder.Resolver.read(t.Expr)
			picks = append(picks, p)
		}
	}
	if len(picks) == 0 {
		return nil, s.Binder.ErrorAt(sqlstate.UndefinedColumn, f.Location, "no column matches the argument of COLUMNS")
	}
	return picks, nil
}

// holdsForName evaluates the lambda of COLUMNS for the name of a column.
func (s columnsBinder) holdsForName(lambda *pgquery.Node, name string) (bool, error) {
	b, location := s.Binder.Scalar, syntax.Location(lambda)
	parameters, body := lambdaParts(lambda)
	if len(parameters) != 1 {
		return false, s.columnsUsage(location)
	}
	if err := syntax.AdmitForm(b.Reporter, location, "a lambda in COLUMNS"); err != nil {
		return false, err
	}
	parameter := lambdaParameter{parameters[0].GetAConst().GetSval().GetSval(), &planner.Literal{Value: name, DataType: catalog.Text}, len(b.aliasUses)}
	const what = "the lambda of COLUMNS"
	condition, err := b.typedExpr(body, catalog.Boolean, &ExprContext{Scope: &Scope{}, Clause: what, noColumns: what, lambdas: []lambdaParameter{parameter}})
	if err != nil {
		return false, err
	}
	if planner.HasParams(condition) || planner.IsVolatile(condition) {
		return false, s.columnsUsage(location)
	}
	result, err := ir.EvaluateUntil(b.Ctx, condition)
	if err != nil {
		return false, b.WithLocation(err, location)
	}
	return result.Value == true, nil
}

func (s columnsBinder) columnsUsage(location int32) error {
	return s.Binder.ErrorAt(sqlstate.SyntaxError, location, "COLUMNS takes a star, a regular expression, a list of names or a lambda").
		WithHint("Write COLUMNS(* EXCLUDE (a)), COLUMNS('^price') or COLUMNS(['a', 'b']), with constants.")
}

// groupInAlias matches \0 to \9.
var groupInAlias = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`\\[0-9]`) })

// selectColumns adds an entry of the select list once for each column of its COLUMNS. It reports false
// for an entry without one.
func (s columnsBinder) selectColumns(t *pgquery.ResTarget) (bool, error) {
	value, err := s.unpack(t.Val)
	if err != nil {
		return false, err
	}
	calls, err := s.columnsCalls(value)
	if calls == nil && err == nil && value != t.Val {
		e, err := s.Binder.Scalar.Expr(value, s.Context)
		if err == nil {
			s.Targets = append(s.Targets, Target{e, cmp.Or(t.Name, s.outputName(t.Val, e))})
		}
		return true, err
	}
	if calls == nil {
		return false, err
	}
	return true, s.eachColumn(calls, func(p pick) error {
		e, err := s.Binder.Scalar.Expr(value, s.Context)
		name := groupInAlias().ReplaceAllStringFunc(t.Name, func(group string) string {
			if n, _ := strconv.Atoi(group[1:]); n < len(p.groups) {
				return p.groups[n]
			}
			return group
		})
		s.Targets = append(s.Targets, Target{e, cmp.Or(name, p.Name)})
		return err
	})
}

// forAllColumns binds a condition. With COLUMNS, it must hold for each of those columns.
func (s columnsBinder) forAllColumns(n *pgquery.Node, c *ExprContext) (planner.Expr, error) {
	n, err := s.unpack(n)
	if err != nil {
		return nil, err
	}
	calls, err := s.columnsCalls(n)
	if err != nil {
		return nil, err
	} else if calls == nil {
		return s.Binder.Scalar.Expr(n, c)
	}
	parts, conds := []*pgquery.Node{n}, []planner.Expr(nil)
	if and := n.GetBoolExpr(); and.GetBoolop() == pgquery.BoolExprType_AND_EXPR {
		parts = and.Args
	}
	for _, part := range parts {
		bind := func(pick) error {
			e, err := s.Binder.Scalar.Expr(part, c)
			if err == nil {
				e, err = s.Binder.Types.ToBoolean(e, c.Clause)
			}
			conds = append(conds, e)
			return err
		}
		if calls, err = s.columnsCalls(part); calls != nil {
			err = s.eachColumn(calls, bind)
		} else if err == nil {
			err = bind(pick{})
		}
		if err != nil {
			return nil, err
		}
	}
	return s.Binder.Build.Combine("and", conds, syntax.Location(n)), nil
}

// eachSortKey calls bind once for an entry of ORDER BY, or once for each column of its COLUMNS.
func (s columnsBinder) eachSortKey(n *pgquery.Node, bind func() error) error {
	calls, err := s.columnsCalls(n)
	if err != nil {
		return err
	} else if calls == nil {
		return bind()
	}
	if err := syntax.AdmitForm(s.Binder.Reporter, calls[0].Location, "COLUMNS in ORDER BY"); err != nil {
		return err
	}
	return s.eachColumn(calls, func(pick) error { return bind() })
}
