package querybind

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
)

// A routine runs while its statement is bound, but must not run if the statement would never evaluate the call. For example,
// CASE WHEN n <= 1 THEN 1 ELSE n * factorial(n - 1) END would never end. So the binder first computes the conditions that lead
// to the call, from the outermost inward. Each value then replaces its expression, because the routine may change what
// that would give.

// outline has the nodes of a statement's syntax tree.
type outline struct {
	sites  []*site
	byNode map[*pgquery.Node]*site
}

// site is a node with its place in the tree.
type site struct {
	node   *pgquery.Node
	parent *site
	// number is the same each time the statement is parsed. It is negative within a prepared statement.
	number int
	// path has the messages between the parent and the node, such as the arms of a UNION, with the field that leads on from each.
	path []step
}

type step struct {
	message protoreflect.ProtoMessage
	field   protoreflect.Name
}

// key returns the number of a site, or 0 for nil.
func (s *site) key() int {
	if s == nil {
		return 0
	}
	return s.number
}

func (b *ExprBinder) outline() *outline {
	root := b.Statement().Tree
	if known := b.routines.outlines[root]; known != nil {
		return known
	}
	o := &outline{byNode: map[*pgquery.Node]*site{}}
	if declare := root.GetDeclareCursorStmt(); declare != nil { // Its query is also compiled alone.
		o.add(declare.Query.ProtoReflect(), nil, nil)
	} else {
		o.add(root.ProtoReflect(), nil, nil)
	}
	if root.GetPrepareStmt() != nil {
		for _, s := range o.sites {
			s.number = -s.number
		}
	}
	if b.routines.outlines == nil {
		b.routines.outlines = map[*pgquery.Node]*outline{}
	}
	b.routines.outlines[root] = o
	return o
}

func (o *outline) add(m protoreflect.Message, parent *site, path []step) {
	if n, ok := m.Interface().(*pgquery.Node); ok {
		s := &site{node: n, parent: parent, number: len(o.sites) + 1, path: path}
		o.sites, o.byNode[n] = append(o.sites, s), s
		if held := m.WhichOneof(m.Descriptor().Oneofs().Get(0)); held != nil {
			o.add(m.Get(held).Message(), s, nil)
		}
		return
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.Message() == nil || !m.Has(f) {
			continue
		}
		further := append(slices.Clip(path), step{m.Interface(), f.Name()})
		if !f.IsList() {
			o.add(m.Get(f).Message(), parent, further)
			continue
		}
		list := m.Get(f).List()
		for k := range list.Len() {
			o.add(list.Get(k).Message(), parent, further)
		}
	}
}

// siteOf returns the site of a call, or nil if the statement was not written with it. The binder may have copied the call.
func (o *outline) siteOf(f *pgquery.FuncCall) *site {
	for _, s := range o.sites {
		call := s.node.GetFuncCall()
		if call == nil {
			call = s.node.GetCallStmt().GetFunccall()
		}
		if call != nil && call.Location == f.Location && lastName(call.Funcname) == lastName(f.Funcname) {
			return s
		}
	}
	return nil
}

// decidedValue returns the value of an expression that has decided whether a call is reached. It returns nil for any other.
func (b *ExprBinder) decidedValue(n *pgquery.Node) planner.Expr {
	calls := b.Env.Calls
	if calls == nil || len(calls.Conditions) == 0 || b.names.view != nil {
		return nil
	}
	if value := calls.Conditions[b.outline().byNode[n].key()]; value != nil {
		return new(*value)
	}
	return nil
}

// reach follows the way from the root of a statement to a call.
type reach struct {
	*inliner
	// hasRows says that the way has entered a query with FROM, in which a condition may be evaluated many times.
	hasRows bool
	missed  bool
}

// isReached reports whether the statement evaluates a call. A condition that depends on rows counts as met.
func (b *inliner) isReached(call *site) (bool, error) {
	var way []*site
	for s := call; s != nil; s = s.parent {
		way = append(way, s)
		if cte := s.node.GetCommonTableExpr(); cte != nil && cte.Ctequery.GetSelectStmt() == nil { // It runs even if nothing reads it.
			break
		}
	}
	slices.Reverse(way)
	r := &reach{inliner: b}
	for _, s := range way {
		for _, through := range s.path {
			if r.missed || b.Env.Calls.Failure != nil {
				return false, b.Env.Calls.Failure
			}
			r.pass(through, s.node)
		}
	}
	return !r.missed, b.Env.Calls.Failure
}

// pass takes one step toward the node next.
func (r *reach) pass(through step, next *pgquery.Node) {
	switch m := through.message.(type) {
	case *pgquery.CaseExpr:
		r.passCase(m, through.field, next)
	case *pgquery.CaseWhen:
		if through.field == "result" {
			matches, known := r.matches(r.Scalar.outline().byNode[next].parent.parent.node.GetCaseExpr(), m)
			r.missed = known && !matches
		}
	case *pgquery.BoolExpr:
		decisive := m.Boolop == pgquery.BoolExprType_OR_EXPR
		r.missed = slices.ContainsFunc(before(m.Args, next), func(n *pgquery.Node) bool {
			value := r.condition(n)
			return value != nil && value.Value == decisive
		})
	case *pgquery.CoalesceExpr:
		r.missed = slices.ContainsFunc(before(m.Args, next), func(n *pgquery.Node) bool {
			value := r.decide(n, r.Types.DefaultToText)
			return value != nil && value.Value != nil
		})
	case *pgquery.SelectStmt:
		r.passSelect(m, through.field)
	case *pgquery.UpdateStmt, *pgquery.DeleteStmt, *pgquery.MergeStmt, *pgquery.OnConflictClause:
		r.hasRows = true
	case *pgquery.CommonTableExpr:
		isRead := slices.ContainsFunc(parse.FindAll[*pgquery.RangeVar](r.Statement().Tree), func(v *pgquery.RangeVar) bool { return v.Relname == m.Ctename })
		r.missed = !isRead && m.Ctequery.GetSelectStmt() != nil
	}
}

func before(list []*pgquery.Node, n *pgquery.Node) []*pgquery.Node {
	return list[:max(slices.Index(list, n), 0)]
}

func (r *reach) passCase(e *pgquery.CaseExpr, field protoreflect.Name, next *pgquery.Node) {
	earlier := before(e.Args, next)
	if field == "defresult" {
		earlier = e.Args
	}
	r.missed = slices.ContainsFunc(earlier, func(n *pgquery.Node) bool {
		matches, _ := r.matches(e, n.GetCaseWhen())
		return matches
	})
}

// matches reports whether a WHEN applies, if that is known.
func (r *reach) matches(e *pgquery.CaseExpr, when *pgquery.CaseWhen) (matches, known bool) {
	test := when.Expr
	if e.Arg != nil {
		if r.decide(e.Arg, r.Types.DefaultToText) == nil || r.decide(when.Expr, r.Types.DefaultToText) == nil {
			return false, false
		}
		test = pgquery.MakeAExprNode(pgquery.A_Expr_Kind_AEXPR_OP, []*pgquery.Node{pgquery.MakeStrNode("=")}, e.Arg, when.Expr, when.Location)
	}
	value := r.condition(test)
	return value != nil && value.Value == true, value != nil
}

func (r *reach) passSelect(s *pgquery.SelectStmt, field protoreflect.Name) {
	hasFrom := len(s.FromClause) > 0
	r.hasRows = r.hasRows || hasFrom
	if limit := s.LimitCount.GetAConst().GetIval(); limit != nil && limit.Ival == 0 {
		r.missed = true
		return
	}
	// With FROM, the select list may aggregate, and then has a row whatever WHERE says.
	isFiltered := field == "from_clause" || field == "target_list" && !hasFrom
	if isFiltered && s.WhereClause != nil {
		value := r.condition(s.WhereClause)
		r.missed = value != nil && value.Value != true
	}
}

func (r *reach) condition(n *pgquery.Node) *planner.Literal {
	return r.decide(n, func(e planner.Expr) (planner.Expr, error) { return r.Types.ToBoolean(e, "a condition") })
}

// decide computes an expression. It returns nil if the value depends on rows, or after an error, which Calls then has.
func (r *reach) decide(n *pgquery.Node, typed func(planner.Expr) (planner.Expr, error)) *planner.Literal {
	calls, key := r.Env.Calls, r.Scalar.outline().byNode[n].key()
	columnsWin := r.Env.Variables != nil && r.Env.Variables.Conflict() == bindenv.UseColumn
	if known := calls.Conditions[key]; known != nil || calls.Failure != nil || r.hasRows && columnsWin {
		return known
	}
	columns := &r.Scalar.Columns
	defer func(frame *frame, pending int) { columns.frame, r.Scalar.pending = frame, r.Scalar.pending[:pending] }(columns.frame, len(r.Scalar.pending))
	columns.frame = nil
	e, err := r.Scalar.Expr(n, &ExprContext{Scope: &Scope{}, Subqueries: true})
	if err != nil { // It names a column, or the statement reports the error in its place.
		return nil
	}
	isUntyped := typecheck.IsUntyped(e)
	if e, err = typed(e); err != nil {
		return nil
	}
	query, _ := r.queryOfValue(e) // The statement reports an error in its place.
	if query == nil || r.hasRows && r.Decorrelator.Volatile(query) {
		return nil
	}
	value, _ := r.valueOf(query)
	if _, isConstant := e.(*planner.Literal); value != nil && key != 0 && !isUntyped && !isConstant {
		calls.Conditions[key] = value
	}
	return value
}

// besideSet reports whether another entry of a call's select list returns a set, for each of whose rows the call would run.
func (b *inliner) besideSet(f *pgquery.FuncCall) bool {
	for s := b.Scalar.outline().siteOf(f); s != nil && s.node.GetSubLink() == nil; s = s.parent {
		if s.node.GetResTarget() == nil || len(s.path) == 0 {
			continue
		}
		query, _ := s.path[len(s.path)-1].message.(*pgquery.SelectStmt)
		return slices.ContainsFunc(query.GetTargetList(), func(entry *pgquery.Node) bool {
			return entry != s.node && slices.ContainsFunc(parse.FindOwn[*pgquery.FuncCall](entry), returnsSet)
		})
	}
	return false
}

func returnsSet(f *pgquery.FuncCall) bool {
	name := lastName(f.Funcname)
	builtIn := scalar.Lookup(name)
	return name == "generate_series" || builtIn != nil && builtIn.SetReturning
}
