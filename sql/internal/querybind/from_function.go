package querybind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/decorrelate"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sql/parse"
	"skein/sqlstate"
)

// functionEntry is a FROM entry of one or more function calls, bound but not yet planned.
type functionEntry struct {
	syntax  *pgquery.RangeFunction
	rel     *Relation          // without columns
	values  []planner.Expr     // one per call; each contains a set
	names   []string           // of the column of each call that returns no struct
	traits  []typecheck.Traits // of the values
	notNull bool
	sets    bool // a call returns a set
	whole   bool // a struct is one column
	// expand, if not nil, plans an entry whose values are its operands. It keeps the columns of input.
	expand func(input planner.Node, values []planner.Expr, outer bool) (planner.Node, []Target, error)
}

// rangeFunction binds functions in FROM that see no other entry.
func (b *Binder) rangeFunction(r *pgquery.RangeFunction) (*Source, error) {
	if table := keywordTable(b, r); table != nil {
		return b.rangeVar(table)
	}
	if call := fileCall(r); call != nil {
		return b.Files.fileFunction(r, call, parse.FileFormat(lastName(call.Funcname)))
	}
	if call := b.Files.wholeFilesCall(r); call != nil {
		return b.Files.wholeFiles(r, call)
	}
	if call := b.Files.snapshotsCall(r); call != nil {
		return b.Files.snapshots(r, call)
	}
	if call := b.Files.listingCall(r); call != nil {
		return b.Files.listing(r, call)
	}
	if call := skeinCall(r, "stored_changes"); call != nil {
		return storedChanges(b, r, call)
	}
	if call := skeinCall(r, "stored_rows"); call != nil {
		return b.storedRows(r, call, scanOfRows)
	}
	if call := skeinCall(r, "backup_rows"); call != nil {
		return b.storedRows(r, call, scanWithOrigins)
	}
	if call := skeinCall(r, unresolvedFunction); call != nil {
		return b.unresolvedStandIn(call)
	}
	if call := b.duckDBCall(r); call != nil {
		return b.duckDBFunction(r, call)
	}
	if call := b.History.changesCall(r); call != nil {
		from, err := b.History.changes(r, call)
		if err == nil { // The policies apply to each version of a row separately.
			from.Node, err = b.visibleRows(from.Node.(*planner.Scan), call.Location)
		}
		return from, err
	}
	if from, err := b.tableFunction(r); from != nil || err != nil {
		return from, err
	}
	entry, err := b.functionEntry(r, &Scope{})
	if err != nil {
		return nil, err
	}
	return b.planFunctions(entry, nil, false)
}

// functionEntry binds the calls over the columns of s.
func (b *Binder) functionEntry(r *pgquery.RangeFunction, s *Scope) (*functionEntry, error) {
	entry := &functionEntry{syntax: r}
	for _, item := range r.Functions {
		pair := item.GetList().GetItems() // the call and its column definitions
		defs := slices.Concat(r.Coldeflist, pair[1].GetList().GetItems())
		record, err := b.recordType(defs)
		if err != nil {
			return nil, err
		}
		name, location := syntax.ColumnName(pair[0]), syntax.Location(pair[0])
		if entry.rel == nil {
			entry.rel = &Relation{Alias: name, Location: location}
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
			e, err := b.Scalar.fromCall(call, &ExprContext{Scope: s, Clause: "FROM", Subqueries: true, Sets: true, entry: call.GetFuncCall(), record: record})
			if err == nil && record != nil {
				e, err = b.asRecord(e, record, defs, location)
			}
			if err != nil {
				return nil, err
			}
			entry.traits = append(entry.traits, b.Types.Traits.Of(e))
			if typecheck.HasSet(e) {
				entry.sets = true
			} else { // an ordinary function has one row
				e = typecheck.NullWith(e, typecheck.SetValue(&planner.Literal{Value: int64(1), DataType: catalog.BigInt}))
			}
			if only && record == nil {
				if element := elementName(b, r, call, e); element != "" {
					name, entry.whole = element, true
				}
			}
			entry.values, entry.names = append(entry.values, e), append(entry.names, cmp.Or(b.Scalar.routines.columnNames[call.GetFuncCall()], name))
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
func (b *Binder) recordType(defs []*pgquery.Node) (*arrow.StructType, error) {
	if len(defs) == 0 {
		return nil, nil
	}
	var fields []arrow.Field
	for _, n := range defs {
		def := n.GetColumnDef()
		t, err := sqltype.ResolveColumn(b.Reporter, def)
		if err = cmp.Or(err, b.OnlyFields(def, "colname", "type_name", "is_local", "coll_clause")); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(fields, func(f arrow.Field) bool { return f.Name == def.Colname }) {
			return nil, b.ErrorAt(sqlstate.DuplicateColumn, def.Location, "column %q is defined more than once", def.Colname)
		}
		if leaf, _ := coltype.Leaf(t.DataType); leaf.ID() == arrow.TIMESTAMP && t.Declared.Precise && t.Declared.Digits != 6 && b.Follows(semantics.ExactTimePrecision) {
			if err := syntax.GateValueForm(b.Reporter, def.Location, "this precision of a record's timestamp"); err != nil {
				return nil, err
			}
			if own, ok := t.DataType.(*arrow.TimestampType); ok { // Milliseconds would be rounded twice.
				t.DataType = &arrow.TimestampType{Unit: arrow.Microsecond, TimeZone: own.TimeZone}
			}
		}
		fields = append(fields, arrow.Field{Name: def.Colname, Type: b.Types.Decimals.Declared(t).DataType, Nullable: true})
	}
	return arrow.StructOf(fields...), nil
}

// asRecord converts the rows of a function to its column definition list.
func (b *Binder) asRecord(e planner.Expr, record *arrow.StructType, defs []*pgquery.Node, location int32) (planner.Expr, error) {
	if e.Type().ID() != arrow.STRUCT {
		return nil, b.ErrorAt(sqlstate.SyntaxError, location, "only a function that returns rows of fields takes a column definition list").
			WithHint("Name the columns without their types.")
	}
	if !sqltype.Implicit(e.Type(), record) {
		return nil, b.ErrorAt(sqlstate.DatatypeMismatch, location, "the function returns %s, which does not match its column definition list", catalog.TypeName(e.Type()))
	}
	e, err := b.Types.Convert(e, record)
	if err != nil {
		return nil, err
	}
	fields := make([]typecheck.Traits, len(defs))
	for i, def := range defs {
		// Under Skein's rules an interval keeps its places, as it does in the views of earlier releases.
		if s := castSeconds(b.Reporter, def.GetColumnDef().TypeName); s.Rounds() && (record.Field(i).Type.ID() != catalog.Interval.ID() || b.Follows(semantics.ExactTimePrecision)) {
			fields[i].Seconds = s
		}
	}
	return fitRecord(b.Scalar, e, record, typecheck.Traits{Fields: &fields}, location)
}

// planFunctions expands the entry for each row of left, or once if left is nil. With
// outer, a row of left that gets no rows is kept.
func (b *Binder) planFunctions(entry *functionEntry, left *Source, outer bool) (_ *Source, err error) {
	if left == nil {
		left = &Source{Node: ir.OneRow(), Scope: &Scope{}}
	}
	node, rel := left.Node, entry.rel
	for i, e := range entry.values {
		node, entry.values[i], err = b.Decorrelator.Attach(node, e)
		if err != nil {
			return nil, err
		}
	}
	var columns []Target
	if entry.expand != nil {
		node, columns, err = entry.expand(node, entry.values, outer)
	} else {
		node, columns, err = entry.expandSets(b.Reporter, node, outer)
	}
	if err != nil {
		return nil, err
	}
	p := ir.Identity(node)
	p.Exprs, p.Names = p.Exprs[:left.Width], p.Names[:left.Width]
	hasFields := !entry.whole && slices.ContainsFunc(entry.values, func(e planner.Expr) bool { return e.Type().ID() == arrow.STRUCT })
	for i, c := range columns {
		p.Exprs, p.Names = append(p.Exprs, c.Expr), append(p.Names, c.Name)
		rel.Columns = append(rel.Columns, ScopeColumn{Name: c.Name, Index: i, Type: c.Expr.Type(), Null: c.Expr.Nullable()})
		if i < len(entry.traits) && !hasFields {
			rel.Columns[i].traits = entry.traits[i]
		} else if len(entry.traits) == 1 && !entry.whole {
			rel.Columns[i].traits.Seconds = entry.traits[0].Field(i).Seconds
			rel.Columns[i].traits.ArrowType = arrowtype.ShapeOf(entry.traits[0].ArrowType).Part(i).Remembered()
		}
	}
	if err := b.Resolver.ApplyAlias(rel, entry.syntax.Alias); err != nil {
		return nil, err
	}
	rel.nullExtended = outer
	s, err := b.Joins.Joined(left.Scope, &Scope{Relations: []*Relation{rel}, Columns: rel.Columns}, left.Width)
	return &Source{p, s, len(p.Exprs)}, err
}

// expandSets produces the rows of the calls side by side, for each row of input.
func (entry *functionEntry) expandSets(report *syntax.Reporter, input planner.Node, outer bool) (_ planner.Node, columns []Target, _ error) {
	u := &planner.Unnest{Input: input, Outer: outer, NotNull: entry.notNull && !outer}
	if typecheck.ExpandSets(u, entry.values); slices.ContainsFunc(entry.values, typecheck.HasSet) {
		return nil, nil, report.Unsupported(entry.rel.Location, "a set-returning function as an argument of a function in FROM")
	}
	node := computeRowsOnce(u, entry.values)
	for i, e := range entry.values {
		if entry.whole {
			columns = append(columns, Target{e, entry.names[i]})
		} else {
			columns = append(columns, fieldsOf(e, entry.names[i])...)
		}
	}
	if entry.syntax.Ordinality {
		columns = append(columns, Target{planner.ColumnOf(u.Schema(), ir.Width(u.Input)), "ordinality"})
	}
	entry.rel.scalar = len(columns) == 1 && entry.values[0].Type().ID() != arrow.STRUCT
	return node, columns, nil
}

// joinFunctions joins a function entry to left, whose columns its arguments may read. j
// is nil for a comma.
func (b *Binder) joinFunctions(kind planner.JoinKind, left *Source, n *pgquery.Node, j *pgquery.JoinExpr) (_ *Source, err error) {
	var entry *functionEntry
	switch r := n.GetRangeFunction(); {
	case r == nil:
		entry, err = b.jsonTableEntry(n.GetJsonTable(), left.Scope)
	case b.tableCall(r) != nil || b.History.changesCall(r) != nil || b.duckDBCall(r) != nil:
		return b.joinAsSubquery(kind, left, n, j)
	default:
		entry, err = b.functionEntry(r, left.Scope)
	}
	if err != nil {
		return nil, err
	}
	location, quals := entry.rel.Location, j.GetQuals()
	if err := b.countReference(location); err != nil {
		return nil, err
	}
	switch {
	case !slices.ContainsFunc(entry.values, ir.HasColumn):
		right, err := b.planFunctions(entry, nil, false)
		if err != nil {
			return nil, err
		}
		return b.Joins.joinSources(kind, left, right, j)
	case b.Joins.checkLateral(kind, j, location) != nil:
		return nil, b.Joins.checkLateral(kind, j, location)
	case quals == nil || quals.GetAConst().GetBoolval().GetBoolval():
		return b.lateralFunctions(entry, left, kind == planner.LeftJoin)
	case kind == planner.LeftJoin: // the condition decides which rows are null-extended
		return b.joinAsSubquery(kind, left, n, j)
	}
	out, err := b.lateralFunctions(entry, left, false)
	if err != nil {
		return nil, err
	}
	conds, err := b.Joins.joinCondition(out.Scope, quals, kind)
	if err != nil {
		return nil, err
	}
	return b.Joins.filtered(out, conds, quals)
}

// lateralFunctions is planFunctions for an entry that reads left.
func (b *Binder) lateralFunctions(entry *functionEntry, left *Source, outer bool) (*Source, error) {
	operands := slices.Clone(entry.values)
	out, err := b.planFunctions(entry, left, outer)
	if err != nil {
		return nil, err
	}
	// The optimizer orders the joins around a set by itself.
	b.Decorrelator.NoteDependent(out.Node, left.Node, operands, !entry.sets, func(rows planner.Node, values []planner.Expr) (planner.Node, error) {
		again := *entry
		again.rel, again.values = &Relation{Location: entry.rel.Location}, values
		out, err := b.planFunctions(&again, &Source{rows, &Scope{}, ir.Width(rows)}, outer)
		if err != nil {
			return nil, err
		}
		return out.Node, nil
	})
	return out, nil
}

// joinAsSubquery joins a function entry in the same way as a LATERAL subquery.
func (b *Binder) joinAsSubquery(kind planner.JoinKind, left *Source, n *pgquery.Node, j *pgquery.JoinExpr) (*Source, error) {
	var right *Source
	_, outer, err := b.Scalar.Columns.nested(&ExprContext{Scope: left.Scope, Clause: "FROM"}, func() (_ *Output, err error) {
		right, err = b.FromItem(n)
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	if !decorrelate.Correlated(right.Node) {
		return b.Joins.joinSources(kind, left, right, j)
	}
	refusal := b.Joins.checkLateral(kind, j, right.Scope.Relations[0].Location)
	if refusal == nil {
		return b.Joins.joinLateral(kind, left, right, outer, j.GetQuals())
	}
	if outer.ReadsColumns() {
		return nil, refusal
	}
	// The call reads only outer queries, which any entry of FROM may do.
	if right, err = b.FromItem(n); err != nil {
		return nil, err
	}
	return b.Joins.joinSources(kind, left, right, j)
}
