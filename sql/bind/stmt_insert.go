package bind

import (
	"errors"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/shapefit"
	"skein/internal/privilege"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/internal/typecheck"
	"skein/sqlstate"
)

func init() {
	register((*binder).insert)
}

// Insert appends the rows of Source to Table. Source has one column per column of the table, in table order, of exactly
// the column's type. Expressions are cast, and omitted columns have their default or NULL. The writer checks everything
// that depends on values: NOT NULL, MaxLength and keys.
type Insert struct {
	Table *catalog.Table
	// Columns are the ordinals that the statement names, in its order.
	Columns []int
	Source  planner.Node
	// Conflict is nil if a duplicate key is an error.
	Conflict *OnConflict
	// Returning reads the table's columns, with the values that were stored.
	Returning *Returning
	// Check is for the rows of Source, also for those in conflict.
	Check *RowCheck
}

func (*Insert) explainable() {}

func (i *Insert) substitute(s *substitution) (Statement, error) {
	out := *i
	var err error
	out.Source, err = s.node(i.Source)
	if err != nil {
		return nil, err
	}
	out.Conflict, err = s.conflict(i.Conflict)
	if err != nil {
		return nil, err
	}
	if err = s.rowChecks(&out.Check); err != nil {
		return nil, err
	}
	out.Returning, err = s.returning(i.Returning)
	return &out, err
}

// insert binds INSERT in all its forms.
func (b *binder) insert(stmt *pgquery.InsertStmt) (*Insert, error) {
	if err := b.OnlyFields(stmt, "relation", "cols", "select_stmt", "with_clause", "on_conflict_clause", "override", "returning_list"); err != nil {
		return nil, err
	}
	if err := b.CheckTableRef(stmt.Relation, "alias"); err != nil {
		return nil, err
	}
	restore, err := b.CTEs.With(stmt.WithClause)
	defer restore()
	if err != nil {
		return nil, err
	}
	t, err := b.Resolver.TargetTable(stmt.Relation)
	if err != nil {
		return nil, err
	}
	wanted := privilege.Insert
	if stmt.OnConflictClause.GetInfer() != nil {
		wanted |= privilege.Select
	}
	if stmt.OnConflictClause.GetAction() == pgquery.OnConflictAction_ONCONFLICT_UPDATE {
		wanted |= privilege.Select | privilege.Update
	}
	if err := b.Resolver.RequireTarget(t, stmt.Relation, wanted, stmt.ReturningList...); err != nil {
		return nil, err
	}
	into := &insertion{binder: b, table: t, location: stmt.Relation.Location, override: stmt.Override, assigned: assignedColumns{}}
	columns := stmt.Cols
	into.byName = len(columns) == 1 && b.Statement().Added(syntax.Location(columns[0]))
	if into.byName {
		columns = nil
	}
	if err := into.namedColumns(columns); err != nil {
		return nil, err
	}
	var node planner.Node
	switch sel := stmt.SelectStmt.GetSelectStmt(); {
	case sel == nil:
		node, err = into.defaultRow()
	case into.byName && len(sel.ValuesLists) > 0:
		err = b.ErrorAt(sqlstate.SyntaxError, syntax.Location(stmt.Cols[0]), "INSERT BY NAME needs a query, because VALUES has no column names").
			WithHint("List the columns instead, as in INSERT INTO t (a, b) VALUES (1, 2).")
	case plainValues(sel):
		node, err = into.rows(sel.ValuesLists)
	default:
		node, err = into.query(sel)
	}
	if err != nil {
		return nil, err
	}
	node = padding{b: b, table: t, assigned: into.assigned}.restore(node)
	out := &Insert{Table: t, Columns: into.columns, Source: b.Build.WithCTEs(node)}
	out.Conflict, err = into.onConflict(stmt.OnConflictClause, stmt.Relation.Alias)
	if err != nil {
		return nil, err
	}
	selects := wanted&privilege.Select != 0
	if len(stmt.ReturningList) > 0 {
		rel, _ := querybind.TargetRelation(t, stmt.Relation.Location)
		if err := b.Resolver.ApplyAlias(rel, stmt.Relation.Alias); err != nil {
			return nil, err
		}
		out.Returning, err = b.returning(stmt.ReturningList, &querybind.Scope{Relations: []*querybind.Relation{rel}, Columns: rel.Columns})
		if err != nil {
			return nil, err
		}
		selects = selects || rel.Read()
	}
	return out, insertChecks(b, out, stmt.Relation.Location, selects)
}

// plainValues reports whether a query is a bare VALUES list, which may contain DEFAULT.
func plainValues(s *pgquery.SelectStmt) bool {
	return len(s.ValuesLists) > 0 && len(s.SortClause) == 0 && s.LimitCount == nil && s.LimitOffset == nil && s.WithClause == nil
}

// insertion is an INSERT while it is bound.
type insertion struct {
	*binder
	table    *catalog.Table
	location int32
	columns  []int // ordinals named, or all
	explicit bool
	byName   bool // BY NAME: the query's column names select the table's columns
	allowed  bool // INSERT on the columns has been checked
	override pgquery.OverridingKind
	assigned assignedColumns
	fill     []planner.Expr // the default of each column, by ordinal
}

// namedColumns resolves the column list.
func (n *insertion) namedColumns(cols []*pgquery.Node) error {
	n.fill = make([]planner.Expr, len(n.table.Columns))
	n.explicit = len(cols) > 0
	seen := make(map[int]bool, len(cols))
	for i := range n.table.Columns {
		if !n.explicit {
			n.columns = append(n.columns, i)
		}
	}
	for _, c := range cols {
		t := c.GetResTarget()
		if err := n.OnlyFields(t, "name"); err != nil {
			return err
		}
		at, err := n.assigner().targetColumn(n.table, t.Name, t.Location)
		if err != nil {
			return err
		}
		if seen[at] {
			return n.ErrorAt(sqlstate.DuplicateColumn, t.Location, "column %q is named twice", t.Name)
		}
		seen[at] = true
		n.columns = append(n.columns, at)
	}
	return nil
}

// columnsNamedAs takes the column list from the output columns of a query.
func (n *insertion) columnsNamedAs(fields []arrow.Field) error {
	cols := make([]*pgquery.Node, len(fields))
	for i, f := range fields {
		cols[i] = pgquery.MakeResTargetNodeWithName(f.Name, n.location)
	}
	n.columns = nil
	return n.namedColumns(cols)
}

// width checks the number of values in a row. Without a column list, trailing values may be omitted.
func (n *insertion) width(values int, location int32) error {
	switch {
	case values > len(n.columns):
		return n.ErrorAt(sqlstate.SyntaxError, location, "INSERT has %d values for %d columns of %s", values, len(n.columns), n.table.QualifiedName())
	case values < len(n.columns) && n.explicit:
		return n.ErrorAt(sqlstate.SyntaxError, n.location, "INSERT names %d columns of %s but gives %d values", len(n.columns), n.table.QualifiedName(), values)
	}
	n.columns = n.columns[:min(values, len(n.columns))]
	return nil
}

// row returns a full row of the table: values for the named columns, and defaults for the other columns. A nil value
// also stands for the default.
func (n *insertion) row(values []planner.Expr) ([]planner.Expr, error) {
	if !n.allowed {
		if err := n.Resolver.RequireColumns(n.table, privilege.Insert, n.location, n.columns...); err != nil {
			return nil, err
		}
		n.allowed = true
	}
	out := make([]planner.Expr, len(n.table.Columns))
	for i, at := range n.columns {
		if values[i] == nil {
			continue
		}
		n.assigned.note(n.table, at, values[i])
		e, err := n.Types.Assign(values[i], &n.table.Columns[at])
		if err != nil {
			return nil, err
		}
		c := &n.table.Columns[at]
		if c.Identity != "" && n.override == pgquery.OverridingKind_OVERRIDING_USER_VALUE {
			continue
		}
		if err := n.CheckWritable(c, n.override == pgquery.OverridingKind_OVERRIDING_SYSTEM_VALUE, n.LocationOf(values[i])); err != nil {
			return nil, err
		}
		out[at] = e
	}
	for at := range out {
		if out[at] == nil {
			e, err := n.defaultOf(at)
			if err != nil {
				return nil, err
			}
			out[at] = e
		}
	}
	return out, nil
}

// defaultOf is the default value of a column, NULL when it has none.
func (n *insertion) defaultOf(at int) (planner.Expr, error) {
	if n.fill[at] != nil {
		return n.fill[at], nil
	}
	e, err := n.ColumnDefault(&n.table.Columns[at])
	n.fill[at] = e
	return e, err
}

// defaultRow is INSERT ... DEFAULT VALUES.
func (n *insertion) defaultRow() (planner.Node, error) {
	n.columns = nil
	row, err := n.row(nil)
	if err != nil {
		return nil, err
	}
	return n.valuesNode([][]planner.Expr{row}), nil
}

func (n *insertion) rows(lists []*pgquery.Node) (planner.Node, error) {
	c := &querybind.ExprContext{Scope: &querybind.Scope{}, Clause: "VALUES", Subqueries: true, Sets: len(lists) == 1}
	n.Resolver.Volatile.InValues = len(lists) > 1
	defer func() { n.Resolver.Volatile.InValues = false }()
	first, location := n.Scalar.WithVariableFields(lists[0].GetList().GetItems()), int32(-1)
	if extra := len(n.columns); len(first) > extra {
		location = syntax.Location(first[extra])
	}
	if err := n.width(len(first), location); err != nil {
		return nil, err
	}
	n.noticeShortRows(len(first), nil)
	if n.Scalar.IsLongList(lists) {
		node, err := n.packedRows(lists, c)
		needsExecution := errors.Is(err, ir.ErrNotPackable) || shapefit.IsMisfit(err) // Only an execution can widen a column.
		if !needsExecution {
			return node, err
		}
	}
	lists, err := n.Statement().Expand(n.Ctx, lists)
	if err != nil {
		return nil, err
	}
	rows := make([][]planner.Expr, len(lists))
	for i, l := range lists {
		row, err := n.listedRow(l, c)
		if err != nil {
			return nil, err
		}
		if c.Sets && slices.ContainsFunc(row, typecheck.HasSet) {
			return n.expandRow(row)
		}
		rows[i] = row
	}
	if len(rows) == 1 || !n.Resolver.Volatile.Reads(n.table.ID) {
		return n.Decorrelator.Values(n.valuesNode(rows))
	}
	each := &planner.Union{} // The gateway runs the branches in order, so that a function can see the earlier rows.
	for row := range slices.Chunk(rows, 1) {
		branch, err := n.Decorrelator.Values(n.valuesNode(row))
		if err != nil {
			return nil, err
		}
		each.Branches = append(each.Branches, branch)
	}
	return each, nil
}

// listedRow binds a row of VALUES to a full row of the table.
func (n *insertion) listedRow(list *pgquery.Node, c *querybind.ExprContext) ([]planner.Expr, error) {
	items := n.Scalar.WithVariableFields(list.GetList().GetItems())
	if len(items) != len(n.columns) {
		return nil, n.UnevenRows(items)
	}
	values := make([]planner.Expr, len(items))
	for i, item := range items {
		if item.GetSetToDefault() != nil {
			continue
		}
		e, err := n.Scalar.Expr(item, c)
		if err != nil {
			return nil, err
		}
		values[i] = n.Types.InsertedConstant(e, &n.table.Columns[n.columns[i]])
	}
	return n.row(values)
}

// packedRows is rows for a long list. It packs the named columns, and adds the defaults of the others above them.
func (n *insertion) packedRows(lists []*pgquery.Node, c *querybind.ExprContext) (planner.Node, error) {
	fields, columns := make([]arrow.Field, len(n.columns)), make([][]planner.Expr, len(n.columns))
	for i, at := range n.columns {
		fields[i] = arrow.Field{Name: n.table.Columns[at].Name, Type: n.table.Columns[at].Type}
	}
	packer := n.Build.NewPacker(fields)
	err := n.Scalar.EachPiece(lists, func(piece []*pgquery.Node) error {
		for i := range columns {
			columns[i] = columns[i][:0]
		}
		for _, list := range piece {
			row, err := n.listedRow(list, c)
			if err != nil {
				return err
			}
			for i, at := range n.columns {
				columns[i] = append(columns[i], row[at])
			}
		}
		if n.Resolver.Volatile.Reads(n.table.ID) { // Each row must run by itself.
			return ir.ErrNotPackable
		}
		return querybind.Pack(packer, columns)
	})
	if err != nil {
		packer.Discard()
		return nil, err
	}
	named := packer.Rows()
	all := &planner.Project{Input: named.Input, Exprs: slices.Clone(n.fill)}
	for i, at := range n.columns {
		all.Exprs[at] = named.Exprs[i]
	}
	for _, column := range n.table.Columns {
		all.Names = append(all.Names, column.Name)
	}
	return all, nil
}

// valuesNode returns a Values node with rows of the table. A column is nullable if any of its values is.
func (n *insertion) valuesNode(rows [][]planner.Expr) *planner.Values {
	fields := make([]arrow.Field, len(n.table.Columns))
	for i, c := range n.table.Columns {
		fields[i] = arrow.Field{Name: c.Name, Type: c.Type}
		for _, row := range rows {
			fields[i].Nullable = fields[i].Nullable || row[i].Nullable()
		}
	}
	return &planner.Values{Fields: arrow.NewSchema(fields, nil), Rows: rows}
}

// query is INSERT ... SELECT: a Project over the query makes the table's rows.
func (n *insertion) query(sel *pgquery.SelectStmt) (planner.Node, error) {
	wanted := make([]arrow.DataType, len(n.columns))
	for i, at := range n.columns {
		var target *pgquery.Node
		if i < len(sel.TargetList) {
			target = sel.TargetList[i].GetResTarget().GetVal()
		}
		wanted[i] = n.assigner().wantedType(&n.table.Columns[at], target)
	}
	if n.byName {
		wanted = nil
	}
	out, err := n.SelectStmt(sel, wanted)
	if err == nil && n.byName {
		err = n.columnsNamedAs(out.Fields)
	}
	if err != nil {
		return nil, err
	}
	if err := n.width(len(out.Fields), n.location); err != nil {
		return nil, err
	}
	n.noticeShortRows(len(out.Fields), out.Fields)
	values := make([]planner.Expr, len(out.Fields))
	schema := arrow.NewSchema(out.Fields, nil)
	for i := range values {
		location := n.location
		if targets := sel.TargetList; len(targets) == len(values) {
			location = targets[i].GetResTarget().GetLocation()
		}
		values[i] = n.Types.Traits.Set(n.At(planner.ColumnOf(schema, i), location), out.Traits(i))
		if n.byName && out.Untyped(i) {
			wanted := n.Types.Shapes.WantedType(&n.table.Columns[n.columns[i]], "", true)
			values[i] = n.At(n.Types.Cast(values[i], wanted, location), location)
		}
	}
	exprs, err := n.row(values)
	if err != nil {
		return nil, err
	}
	p := &planner.Project{Input: out.Node, Exprs: exprs}
	same := len(exprs) == len(out.Fields)
	for i, c := range n.table.Columns {
		p.Names = append(p.Names, c.Name)
		column, ok := exprs[i].(*planner.Column)
		same = same && ok && column.Index == i && out.Fields[i].Name == c.Name
	}
	if same {
		return out.Node, nil
	}
	return p, nil
}

// expandRow plans the single row of INSERT ... VALUES if it calls set-returning functions.
func (n *insertion) expandRow(row []planner.Expr) (_ planner.Node, err error) {
	p := &planner.Project{Input: ir.OneRow(), Exprs: row}
	for i, c := range n.table.Columns {
		p.Names = append(p.Names, c.Name)
		p.Input, row[i], err = n.Decorrelator.Attach(p.Input, row[i])
		if err != nil {
			return nil, err
		}
	}
	p.Input, _, err = n.Scalar.ExpandSets(p.Input, row)
	return p, err
}
