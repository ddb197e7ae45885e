package bind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

// functionEntry is a FROM entry of one or more function calls, bound but not yet planned.
type functionEntry struct {
	syntax  *pgquery.RangeFunction
	rel     *relation      // without columns
	values  []planner.Expr // one per call; each contains a set
	names   []string       // of the column of each call that returns no struct
	notNull bool
}

// rangeFunction binds functions in FROM that see no other entry.
func (b *binder) rangeFunction(r *pgquery.RangeFunction) (*source, error) {
	entry, err := b.functionEntry(r, &scope{})
	if err != nil {
		return nil, err
	}
	return b.planFunctions(entry, nil, false)
}

// functionEntry binds the calls over the columns of s.
func (b *binder) functionEntry(r *pgquery.RangeFunction, s *scope) (*functionEntry, error) {
	entry := &functionEntry{syntax: r}
	for _, item := range r.Functions {
		pair := item.GetList().GetItems() // the call and its column definitions
		record, err := b.recordType(slices.Concat(r.Coldeflist, pair[1].GetList().GetItems()))
		if err != nil {
			return nil, err
		}
		name, location := syntax.ColumnName(pair[0]), syntax.Location(pair[0])
		if entry.rel == nil {
			entry.rel = &relation{alias: name, location: location}
		}
		calls := splitUnnest(pair[0], name)
		only := len(r.Functions) == 1 && len(calls) == 1
		entry.notNull = only && name == "generate_series"
		if fn := scalar.Lookup(name); fn != nil && fn.SetColumn != "" {
			name = fn.SetColumn
		} else if only && r.Alias != nil {
			name = r.Alias.Aliasname
		}
		for _, call := range calls {
			e, err := b.scalar.expr(call, &exprContext{scope: s, clause: "FROM", subqueries: true, sets: true, record: record})
			if err == nil && record != nil {
				e, err = b.asRecord(e, record, location)
			}
			if err != nil {
				return nil, err
			}
			if !typecheck.HasSet(e) { // an ordinary function has one row
				e = typecheck.NullWith(e, typecheck.SetValue(&planner.Literal{Value: int64(1), DataType: catalog.BigInt}))
			}
			entry.values, entry.names = append(entry.values, e), append(entry.names, name)
		}
	}
	return entry, nil
}

// splitUnnest turns unnest(a, b) into unnest(a) and unnest(b).
func splitUnnest(n *pgquery.Node, name string) (calls []*pgquery.Node) {
	f := n.GetFuncCall()
	if name != "unnest" || len(f.GetArgs()) < 2 || f.AggDistinct || f.FuncVariadic || f.AggOrder != nil {
		return []*pgquery.Node{n}
	}
	for i := range f.Args {
		call := &pgquery.FuncCall{Funcname: f.Funcname, Args: f.Args[i : i+1], Location: f.Location}
		calls = append(calls, &pgquery.Node{Node: &pgquery.Node_FuncCall{FuncCall: call}})
	}
	return calls
}

// recordType resolves a column definition list. It returns nil for an empty one.
func (b *binder) recordType(defs []*pgquery.Node) (*arrow.StructType, error) {
	if len(defs) == 0 {
		return nil, nil
	}
	var fields []arrow.Field
	for _, n := range defs {
		def := n.GetColumnDef()
		t, err := sqltype.Resolve(b.Reporter, def.TypeName)
		if err = cmp.Or(err, b.OnlyFields(def, "colname", "type_name", "is_local")); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(fields, func(f arrow.Field) bool { return f.Name == def.Colname }) {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, def.Location, "column %q is defined more than once", def.Colname)
		}
		fields = append(fields, arrow.Field{Name: def.Colname, Type: t.DataType, Nullable: true})
	}
	return arrow.StructOf(fields...), nil
}

// asRecord converts the rows of a function to its column definition list.
func (b *binder) asRecord(e planner.Expr, record *arrow.StructType, location int32) (planner.Expr, error) {
	if e.Type().ID() != arrow.STRUCT {
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "only a function that returns rows of fields takes a column definition list").
			WithHint("Name the columns without their types.")
	}
	if !sqltype.Implicit(e.Type(), record) {
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, location, "the function returns %s, which does not match its column definition list", catalog.TypeName(e.Type()))
	}
	return b.types.Convert(e, record)
}

// planFunctions expands the entry for each row of left, or once if left is nil. With
// outer, a row of left that gets no rows is kept.
func (b *binder) planFunctions(entry *functionEntry, left *source, outer bool) (_ *source, err error) {
	if left == nil {
		left = &source{node: ir.OneRow(), scope: &scope{}}
	}
	u := &planner.Unnest{Input: left.node, Outer: outer, NotNull: entry.notNull && !outer}
	for i, e := range entry.values {
		if u.Input, entry.values[i], err = b.decorrelator.Attach(u.Input, e); err != nil {
			return nil, err
		}
	}
	if typecheck.ExpandSets(u, entry.values); slices.ContainsFunc(entry.values, typecheck.HasSet) {
		return nil, b.Unsupported(entry.rel.location, "a set-returning function as an argument of a function in FROM")
	}
	p, rel := ir.Identity(u), entry.rel
	var columns []target
	for i, e := range entry.values {
		columns = append(columns, fieldsOf(e, entry.names[i])...)
	}
	if entry.syntax.Ordinality {
		columns = append(columns, target{p.Exprs[len(p.Exprs)-1], "ordinality"})
	}
	rel.scalar = len(columns) == 1 && entry.values[0].Type().ID() != arrow.STRUCT
	p.Exprs, p.Names = p.Exprs[:left.width], p.Names[:left.width]
	for i, c := range columns {
		p.Exprs, p.Names = append(p.Exprs, c.expr), append(p.Names, c.name)
		rel.columns = append(rel.columns, scopeColumn{c.name, i, c.expr.Type(), c.expr.Nullable()})
	}
	if err := b.applyAlias(rel, entry.syntax.Alias); err != nil {
		return nil, err
	}
	rel.nullExtended = outer
	s, err := b.joined(left.scope, &scope{relations: []*relation{rel}, columns: rel.columns}, left.width)
	return &source{p, s, len(p.Exprs)}, err
}

// joinFunctions joins a function entry to left, whose columns its arguments may read. j
// is nil for a comma.
func (b *binder) joinFunctions(kind planner.JoinKind, left *source, r *pgquery.RangeFunction, j *pgquery.JoinExpr) (*source, error) {
	entry, err := b.functionEntry(r, left.scope)
	if err != nil {
		return nil, err
	}
	location, quals := entry.rel.location, j.GetQuals()
	if err := b.countReference(location); err != nil {
		return nil, err
	}
	switch {
	case !slices.ContainsFunc(entry.values, ir.HasColumn):
		right, err := b.planFunctions(entry, nil, false)
		if err != nil {
			return nil, err
		}
		return b.joinSources(kind, left, right, j)
	case kind == planner.RightJoin || kind == planner.FullJoin:
		return nil, b.ErrorAt(sqlstate.InvalidColumnReference, location, "a function on the right of a RIGHT or FULL JOIN cannot read the left side").
			WithHint("Use an INNER or LEFT JOIN.")
	case j.GetIsNatural() || len(j.GetUsingClause()) > 0:
		return nil, b.Unsupported(location, "LATERAL in a join with USING or NATURAL")
	case quals == nil || quals.GetAConst().GetBoolval().GetBoolval():
		return b.planFunctions(entry, left, kind == planner.LeftJoin)
	case kind == planner.LeftJoin: // the condition decides which rows are null-extended
		var right *source
		_, outer, err := b.scalar.nested(&exprContext{scope: left.scope, clause: "FROM"}, func() (_ *output, err error) {
			right, err = b.rangeFunction(r)
			return nil, err
		})
		if err != nil {
			return nil, err
		}
		return b.joinLateral(kind, left, right, outer, quals)
	}
	out, err := b.planFunctions(entry, left, false)
	if err != nil {
		return nil, err
	}
	conds, err := b.joinCondition(out.scope, quals, kind)
	if err != nil {
		return nil, err
	}
	if out.node, err = b.decorrelator.Filter(out.node, b.build.Combine("and", conds, syntax.Location(quals))); err != nil {
		return nil, err
	}
	out.node = ir.FirstColumns(out.node, out.width)
	return out, nil
}
