package querybind

import (
	"fmt"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/inline"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// grouping is the aggregation of one SELECT: what its expressions may refer to
// once rows are grouped.
type grouping struct {
	b    *Binder
	keys []planner.Expr // over the FROM columns
	// computed are the keys once their subqueries are columns.
	computed []planner.Expr
	names    []string
	calls    []aggregateCall
	in       *Scope

	callNames []string
	operands  *setOperands // nil unless GROUP BY uses ROLLUP, CUBE or GROUPING SETS
	// sets are the grouping sets, each as the indexes of its keys. It is nil for a plain GROUP BY.
	sets [][]int
	// repeated are the keys that name an output column which is a duplicate of an earlier one. In grouping sets they
	// are separate keys, and stand for that output column only.
	repeated []planner.Expr
	// setsOf lists, for each key, the numbers of the sets that have it.
	setsOf [][]*planner.Literal
}

// node aggregates the input by the keys. Keys and arguments that are not
// plain columns are computed by a Project below.
func (g *grouping) node(input planner.Node) (planner.Node, error) {
	p := &planner.Project{Input: input}
	plain := true
	place := func(e planner.Expr, name string) int {
		for i, known := range p.Exprs {
			if known == e || planner.EqualExpr(known, e) && !planner.IsVolatile(e) {
				return i
			}
		}
		if _, ok := e.(*planner.Column); !ok {
			plain = false
		}
		p.Exprs = append(p.Exprs, e)
		p.Names = append(p.Names, name)
		return len(p.Exprs) - 1
	}
	a := &planner.Aggregate{}
	for i, k := range g.computed {
		if err := g.b.Ctx.Err(); err != nil {
			return nil, err
		}
		a.GroupBy = append(a.GroupBy, place(k, g.names[i]))
	}
	for i, c := range g.calls {
		if err := g.b.Ctx.Err(); err != nil {
			return nil, err
		}
		if err := g.checkDirect(&c); err != nil {
			return nil, err
		}
		call := planner.AggCall{Func: planner.AggFunc(c.fn.Name), Arg: -1, Distinct: c.distinct, DataType: c.dt, Name: g.callNames[i]}
		for k, e := range c.args {
			at := place(e, argumentName(e, i))
			if k == 0 {
				call.Arg = at
			} else {
				call.Args = append(call.Args, at)
			}
		}
		for _, o := range c.order {
			key := o.key
			key.Column = place(o.expr, argumentName(o.expr, i))
			call.OrderBy = append(call.OrderBy, key)
		}
		a.Calls = append(a.Calls, call)
	}
	if g.sets != nil {
		return g.setsNode(a, p), nil
	}
	if len(p.Exprs) == 0 {
		plain = true
	}
	if !plain {
		a.Input = p
		return a, nil
	}
	a.Input = input
	at := func(i int) int { return p.Exprs[i].(*planner.Column).Index }
	for i, k := range a.GroupBy {
		a.GroupBy[i] = at(k)
	}
	for i := range a.Calls {
		c := &a.Calls[i]
		if c.Arg >= 0 {
			c.Arg = at(c.Arg)
		}
		for k, arg := range c.Args {
			c.Args[k] = at(arg)
		}
		for k := range c.OrderBy {
			c.OrderBy[k].Column = at(c.OrderBy[k].Column)
		}
	}
	return a, nil
}

// checkDirect checks that the direct arguments of a call have one value per group.
func (g *grouping) checkDirect(c *aggregateCall) error {
	for _, e := range c.direct {
		grouped, err := g.rewrite(e)
		if err != nil {
			return err
		}
		if planner.IsVolatile(e) || planner.ContainsExpr(grouped, func(x planner.Expr) bool {
			key, ok := x.(*planner.Column)
			return ok && !g.inAllSets(key.Index)
		}) {
			return g.b.Unsupported(g.b.LocationOf(e), "a direct argument of an aggregate that is volatile or missing from a grouping set")
		}
	}
	return nil
}

func (g *grouping) inAllSets(key int) bool {
	return !slices.ContainsFunc(g.sets, func(set []int) bool { return !slices.Contains(set, key) })
}

// keyOf returns the key that an expression stands for, or -1.
func (g *grouping) keyOf(e planner.Expr) int {
	if slices.Contains(g.repeated, e) {
		return slices.Index(g.keys, e)
	}
	// Among equal keys, prefer the one that is written like e. A repeated key comes last.
	found, least := -1, math.MaxInt
	for i, k := range g.keys {
		if !g.b.Types.Places.Equal(k, e) {
			continue
		}
		depth := g.operands.depth(e, k)
		if depth < 0 {
			depth = math.MaxInt16
		}
		rank := 2 * depth
		if slices.Contains(g.repeated, k) {
			rank++
		}
		if rank == 0 {
			return i
		}
		if rank < least {
			found, least = i, rank
		}
	}
	return found
}

func argumentName(e planner.Expr, i int) string {
	if c, ok := e.(*planner.Column); ok {
		return c.Name
	}
	return fmt.Sprintf("arg_%d", i+1)
}

// rewrite turns an expression over the input rows into one over the groups: keys
// and aggregates become columns, and no other column may remain.
func (g *grouping) rewrite(e planner.Expr) (planner.Expr, error) {
	if err := g.b.Ctx.Err(); err != nil {
		return nil, err
	}
	key := g.keyOf(e)
	if key >= 0 && g.refersToKey(e, key) {
		return g.keyColumn(key, e), nil
	}
	location := g.b.LocationOf(e)
	switch x := e.(type) {
	case *aggregateRef:
		return g.b.At(&planner.Column{Index: g.firstCall() + x.index, Name: g.callNames[x.index], DataType: x.dt, Null: x.null}, location), nil
	case *groupingRef:
		return g.groupingValue(x)
	case *constantKey:
		return x.value, nil
	case *planner.Column:
		return nil, g.b.ErrorAt(sqlstate.GroupingError, location,
			"column %q must appear in GROUP BY or be used in an aggregate function", g.qualified(x))
	}
	out, err := planner.RebuildExpr(e, g.rewrite)
	switch {
	case key >= 0 && sqlstate.CodeOf(err) == sqlstate.GroupingError: // only the key can supply the value
		return g.keyColumn(key, e), nil
	case err != nil:
		return nil, err
	}
	return g.b.At(out, location), nil
}

// keyColumn reads a key in place of e.
func (g *grouping) keyColumn(key int, e planner.Expr) planner.Expr {
	k := g.keys[key]
	return g.b.At(&planner.Column{Index: key, Name: g.names[key], DataType: k.Type(), Null: k.Nullable() || g.sets != nil}, g.b.LocationOf(e))
}

// refersToKey reports whether e, which equals a key, refers to that key. That matters in grouping sets, where the key is NULL
// in the sets that lack it. As in PostgreSQL, a key matches no constant, and no expression that the binder has
// generated, such as the comparisons of CASE x WHEN.
func (g *grouping) refersToKey(e planner.Expr, key int) bool {
	switch x := e.(type) {
	case *planner.Column, *constantKey:
		return true
	case *planner.Cast: // PostgreSQL's parser converts to a float too, where no operator mixes the types.
		if id := x.Arg.Type().ID(); x.DataType.ID() == arrow.FLOAT64 && (arrow.IsInteger(id) || sqltype.IsDecimalOrNumeric(x.Arg.Type())) && !isConstant(e) {
			return true
		}
	}
	return e == g.keys[key] || !isConstant(e) && (g.sets == nil || g.operands.written[e])
}

// isConstant reports whether the text and the parameters of the statement decide the value of e.
func isConstant(e planner.Expr) bool {
	return inline.Constant(e) && !planner.ContainsExpr(e, func(x planner.Expr) bool {
		p, ok := x.(*planner.Param)
		return ok && IsClock(p)
	})
}

// setOperands collects the expressions that may refer to a key of grouping sets, while the clauses that read the groups
// are bound. The keys themselves are bound later, because GROUP BY may name output columns.
type setOperands struct {
	written   map[planner.Expr]bool       // the expressions that occur in the text of the query
	spellings map[planner.Expr][]spelling // of each expression, plus one for each enclosing construct that binding has removed
	named     map[*pgquery.Node]bool      // the entries of the select list that GROUP BY names
}

// expectSets gives the scope its setOperands if the SELECT has grouping sets.
func (s *Selection) expectSets() {
	if !slices.ContainsFunc(s.Stmt.GroupClause, func(n *pgquery.Node) bool { return n.GetGroupingSet() != nil }) {
		return
	}
	sets := &setOperands{written: map[planner.Expr]bool{}, named: map[*pgquery.Node]bool{}, spellings: map[planner.Expr][]spelling{}}
	names, positions := map[string]bool{}, map[int]bool{}
	var collect func(keys []*pgquery.Node)
	collect = func(keys []*pgquery.Node) {
		for _, n := range keys {
			collect(n.GetGroupingSet().GetContent())
			collect(n.GetRowExpr().GetArgs())
			positions[int(n.GetAConst().GetIval().GetIval())] = true
			if name, ref := plainName(n); ref != nil && len(namesakes(s.Binder.Reporter, s.From.Scope.Columns, name)) == 0 {
				names[name] = true
			}
		}
	}
	collect(s.Stmt.GroupClause)
	for i, n := range s.Stmt.TargetList {
		t := n.GetResTarget()
		sets.named[t.Val] = positions[i+1] || names[t.Name]
		for name := range names {
			sets.named[t.Val] = sets.named[t.Val] || syntax.SameName(s.Binder.Reporter, name, t.Name)
		}
	}
	if s.Binder.Scalar.Columns.groupingSets == nil {
		s.Binder.Scalar.Columns.groupingSets = map[*Scope]*setOperands{}
	}
	s.Binder.Scalar.Columns.groupingSets[s.From.Scope] = sets
}

// mayBeNulled reports whether grouping sets may yet replace an expression over s with NULL, whatever
// its nullability says now. A decision that outlives such a replacement must not rely on NOT NULL.
func (b *ColumnResolver) mayBeNulled(s *Scope) bool { return b.groupingSets[s] != nil }

// noteWritten records that n is bound to e. PostgreSQL's parser expands BETWEEN and IN to comparisons, so those
// comparisons count as written too.
func (o *setOperands) noteWritten(n *pgquery.Node, e planner.Expr) {
	o.written[e] = true
	switch n.GetAExpr().GetKind() {
	case pgquery.A_Expr_Kind_AEXPR_BETWEEN, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN, pgquery.A_Expr_Kind_AEXPR_IN,
		pgquery.A_Expr_Kind_AEXPR_BETWEEN_SYM, pgquery.A_Expr_Kind_AEXPR_NOT_BETWEEN_SYM:
		if c, ok := e.(*planner.Call); ok && (c.Func == "and" || c.Func == "or") {
			for _, part := range c.Args {
				o.noteWritten(n, part)
			}
		}
	}
}

// output returns the expression for an entry of the select list that is bound to e: a constantKey if GROUP BY names a
// constant entry, and otherwise e. o may be nil.
func (o *setOperands) output(entry *pgquery.Node, e planner.Expr) planner.Expr {
	if o == nil || !o.named[entry] || !isConstant(e) {
		return e
	}
	return &constantKey{entry, e}
}

// constantKey is a constant that may be a key of grouping sets. It is not folded, and differs from
// equal constants elsewhere in the query.
type constantKey struct {
	source *pgquery.Node
	value  planner.Expr
}

func (c *constantKey) Type() arrow.DataType { return c.value.Type() }

// Nullable is true, because a grouping set may lack the key.
func (c *constantKey) Nullable() bool { return true }

func (c *constantKey) String() string { return c.value.String() }

// Equal reports whether other comes from the same place in the query.
func (c *constantKey) Equal(other planner.Expr) bool {
	y, ok := other.(*constantKey)
	return ok && c.source == y.source
}

func holdsConstant(e, value planner.Expr) bool {
	c, ok := e.(*constantKey)
	return ok && planner.EqualExpr(c.value, value)
}

// constantKey returns the key for an entry n of GROUP BY that is bound to a constant. The key stands for the output
// column that n names, or else for the first equal output column.
func (s *Selection) constantKey(g *grouping, n *pgquery.Node, value planner.Expr) planner.Expr {
	at := slices.IndexFunc(s.Targets, func(t Target) bool { return t.Expr == value })
	if at < 0 {
		at = slices.IndexFunc(s.Targets, func(t Target) bool { return planner.EqualExpr(t.Expr, value) || holdsConstant(t.Expr, value) })
	}
	if at >= 0 {
		if !holdsConstant(s.Targets[at].Expr, value) {
			s.Targets[at].Expr = &constantKey{n, value}
		}
		return s.Targets[at].Expr
	}
	if at = slices.IndexFunc(g.keys, func(k planner.Expr) bool { return holdsConstant(k, value) }); at >= 0 {
		return g.keys[at]
	}
	return &constantKey{n, value}
}

// overRows returns e as it is evaluated before rows are grouped.
func (g *grouping) overRows(e planner.Expr) planner.Expr {
	if g.sets == nil {
		return e
	}
	return ir.Replace(e, func(x planner.Expr) planner.Expr {
		if c, ok := x.(*constantKey); ok {
			return c.value
		}
		return nil
	})
}

// dependent returns the functionally dependent columns, as names by ordinal. These belong to tables whose primary key
// is among the grouping keys, and so have one value per group.
func (g *grouping) dependent() map[int]string {
	if len(g.keys) == 0 {
		return nil
	}
	free := make(map[int]string)
	for _, r := range g.in.Relations {
		if r.table == nil || len(r.table.PrimaryKey) == 0 || len(r.Columns) < len(r.table.Columns) || !g.hasKey(r) {
			continue
		}
		for _, c := range r.Columns {
			free[c.Index] = c.Name
		}
	}
	return free
}

// dependentKeys adds the dependent columns that expressions refer to as grouping keys.
func (s *Selection) dependentKeys(g *grouping, having planner.Expr) {
	free := g.dependent()
	if len(free) == 0 {
		return
	}
	read := func(e planner.Expr) {
		planner.ContainsExpr(e, func(x planner.Expr) bool {
			if c, ok := x.(*planner.Column); ok && free[c.Index] != "" && g.keyOf(c) < 0 {
				key := g.add(c, free[c.Index])
				for i := range g.sets {
					g.sets[i] = append(g.sets[i], key)
				}
			}
			return false
		})
	}
	for _, t := range s.Targets {
		read(t.Expr)
	}
	if having != nil {
		read(having)
	}
}

// hasKey reports whether a table's primary key is among the keys of every grouping set.
func (g *grouping) hasKey(r *Relation) bool {
	for _, at := range r.table.PrimaryKey {
		if !slices.ContainsFunc(g.keys, func(k planner.Expr) bool {
			c, ok := k.(*planner.Column)
			return ok && c.Index == r.Columns[at].Index && g.inAllSets(g.keyOf(k))
		}) {
			return false
		}
	}
	return true
}

// qualified is a column's name with its relation's.
func (g *grouping) qualified(c *planner.Column) string {
	for _, r := range g.in.Relations {
		for _, rc := range r.Columns {
			if rc.Index == c.Index && r.Alias != "" {
				return r.Alias + "." + rc.Name
			}
		}
	}
	return c.Name
}

// hasAggregate reports whether an expression contains an aggregate.
func hasAggregate(e planner.Expr) bool {
	return planner.ContainsExpr(e, func(x planner.Expr) bool { _, ok := x.(*aggregateRef); return ok })
}
