package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/shapefit"
	"skein/internal/privilege"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/typecheck"
)

// copyTarget resolves the table and the columns of COPY FROM. As in PostgreSQL, the data
// may give values to identity columns.
func (b *binder) copyTarget(stmt *pgquery.CopyStmt) (*insertion, error) {
	if err := b.CheckTableRef(stmt.Relation); err != nil {
		return nil, err
	}
	t, err := b.Resolver.TargetTable(stmt.Relation)
	if err != nil {
		return nil, err
	}
	into := &insertion{binder: b, table: t, location: stmt.Relation.Location, override: pgquery.OverridingKind_OVERRIDING_SYSTEM_VALUE}
	var named []*pgquery.Node
	for _, n := range stmt.Attlist {
		named = append(named, pgquery.MakeResTargetNodeWithName(n.GetString_().GetSval(), -1))
	}
	if err := into.namedColumns(named); err != nil {
		return nil, err
	}
	if !into.explicit {
		into.columns = slices.DeleteFunc(into.columns, func(at int) bool { return t.Columns[at].Generated != "" })
	}
	into.allowed = true // No file is opened without the privilege.
	return into, b.Resolver.RequireColumns(t, privilege.Insert, into.location, into.columns...)
}

// copyFrom binds COPY FROM as an INSERT of the files' rows.
func (b *binder) copyFrom(stmt *pgquery.CopyStmt, path string, options []copyOption) (Statement, error) {
	into, err := b.copyTarget(stmt)
	if err != nil {
		return nil, err
	}
	request := FileRequest{Function: "copy", Paths: []string{path}, Listed: into.explicit}
	for _, o := range options {
		request.Options = append(request.Options, FileOption{Name: o.name, Values: o.values})
	}
	source, err := into.files(request, stmt.WhereClause != nil)
	if err == nil && stmt.WhereClause != nil {
		source, err = into.where(source, stmt.WhereClause)
	}
	if err != nil {
		return nil, err
	}
	check, err := copiedRows(b, into.table, into.location)
	return &Insert{Table: into.table, Columns: into.columns, Source: source, Check: check}, err
}

// files plans the table's rows from files. A column that the files lack gets its default.
// The reader checks NOT NULL and lengths too, because it knows the line, unless the rows
// are filtered afterwards.
func (n *insertion) files(request FileRequest, filtered bool) (planner.Node, error) {
	request.Columns = make([]catalog.Column, 0, len(n.columns))
	request.StoredTypes = map[string]arrow.DataType{}
	for _, at := range n.columns {
		c := n.table.Columns[at]
		if err := n.CheckWritable(&c, true, n.location); err != nil {
			return nil, err
		}
		if filtered {
			c.Nullable, c.MaxLength = true, 0
		}
		c.Declared.Plain = ColumnPlaces(&c, n.Session.Semantics().Numerics()) != nil && n.Types.Places.Checkable()
		if n.Semantics.Has(semantics.ExactTimePrecision) {
			c.Type = typecheck.UnroundedType(c.Type)
		}
		if shapefit.IsInferred(&c) { // The reader takes any value, and the assignment checks whether it fits.
			request.StoredTypes[c.Name] = c.Type
			c.Type, c.ArrowType = shapefit.ReleasedType(c.Type, arrowtype.ShapeOf(c.ArrowType)), ""
		}
		request.Columns = append(request.Columns, c)
	}
	scan, err := n.Files.ScanFiles(request, -1)
	if err != nil {
		return nil, err
	}
	if len(scan.Projection) == 0 { // the files are empty
		return n.valuesNode(nil), nil
	}
	found, values := scan.Schema(), make([]planner.Expr, len(n.columns))
	for i, c := range request.Columns {
		at, column := scan.Table.Column(c.Name), &n.table.Columns[n.columns[i]]
		if at < 0 {
			continue
		}
		values[i] = planner.ColumnOf(found, at)
		if !arrow.TypeEqual(c.Type, column.Type) {
			values[i], err = n.Types.Assign(values[i], column)
			if err != nil {
				return nil, err
			}
		}
	}
	p := &planner.Project{Input: scan}
	for _, c := range n.table.Columns {
		p.Names = append(p.Names, c.Name)
	}
	p.Exprs, err = n.row(values)
	return p, err
}

// where keeps the rows of source, which has the table's columns, that satisfy a condition.
func (n *insertion) where(source planner.Node, condition *pgquery.Node) (planner.Node, error) {
	e, err := n.condition(condition, source.Schema())
	if err != nil {
		return nil, err
	}
	return n.Decorrelator.Filter(source, e)
}

// condition binds the WHERE of COPY. Without the schema of the rows, any column may be NULL.
func (n *insertion) condition(condition *pgquery.Node, rows *arrow.Schema) (planner.Expr, error) {
	rel, _ := querybind.TableRelation(n.table, n.location)
	for i := range n.table.Columns {
		rel.Columns[i] = rel.Columns[i].Unguarded() // The values come from the statement's own input, so reading them needs no privilege.
		rel.Columns[i].Null = rows == nil || rows.Field(i).Nullable
	}
	// Generated columns are computed later, by the writer.
	rel.Columns = slices.DeleteFunc(rel.Columns, func(c querybind.ScopeColumn) bool { return n.table.Columns[c.Index].Generated != "" })
	scope := &querybind.Scope{Relations: []*querybind.Relation{rel}, Columns: rel.Columns}
	e, err := n.Scalar.Expr(condition, &querybind.ExprContext{Scope: scope, Clause: "the WHERE of COPY"})
	if err != nil {
		return nil, err
	}
	return n.Types.ToBoolean(e, "WHERE")
}
