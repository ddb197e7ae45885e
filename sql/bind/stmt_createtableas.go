package bind

import (
	"cmp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).createTableAs)
}

// CreateTableAs is CREATE TABLE AS or SELECT INTO. The table has no key.
type CreateTableAs struct {
	Create *CreateTable
	// Source has one column per column of the table, of exactly the column's type.
	Source planner.Node
	// NoData says that Source is not run.
	NoData bool
	// Tablets is the number of tablets that the statement asks for, or 0.
	Tablets int
	// SurplusPlaces says that a refreshed view stores a decimal with more places than its query computes.
	SurplusPlaces bool
	// Fallback, unless nil, must run instead if a number is out of range. Its plain NUMERIC columns have the
	// computed types, with fewer places and more digits before the point.
	Fallback *CreateTableAs

	query *querybind.Output // nil for a refresh
	steps *ModifyingWith    // nil unless the query's WITH clause changes rows; Steps fills in its main step
}

// Steps returns nil unless the WITH clause of the query changes rows. The main step is then c without that clause, whose
// Source scans the results of the other steps.
func (c *CreateTableAs) Steps() *ModifyingWith {
	if c.steps == nil {
		return nil
	}
	main, all := *c, &ModifyingWith{Steps: slices.Clone(c.steps.Steps), Main: c.steps.Main}
	main.steps, all.Steps[all.Main].Statement = nil, &main
	return all
}

func (*CreateTableAs) explainable() {}

func (c *CreateTableAs) substitute(s *substitution) (Statement, error) {
	if steps := c.Steps(); steps != nil {
		substituted, err := steps.substitute(s)
		if err != nil {
			return nil, err
		}
		return tableOfSteps(substituted.(*ModifyingWith)), nil
	}
	out := *c
	var err error
	out.Source, err = s.node(c.Source)
	if err == nil && c.Fallback != nil {
		out.Fallback = new(*c.Fallback)
		out.Fallback.Source, err = s.node(c.Fallback.Source)
	}
	return &out, err
}

// selectOrInto binds a top-level SELECT. With INTO, it creates a table.
func (b *binder) selectOrInto(stmt *pgquery.SelectStmt) (Statement, error) {
	if locks := stmt.LockingClause; len(locks) == 1 && len(locks[0].GetLockingClause().LockedRels) == 0 &&
		len(stmt.FromClause) == 0 && len(stmt.TargetList) > 0 {
		stmt = proto.CloneOf(stmt)
		stmt.LockingClause = nil // a query without FROM has no rows to lock
	}
	if len(stmt.LockingClause) > 0 {
		return lockingQuery(b, stmt)
	}
	into := firstOperand(stmt).IntoClause
	if into == nil {
		return b.query(stmt)
	}
	stmt = proto.CloneOf(stmt)
	firstOperand(stmt).IntoClause = nil
	return b.writableTable(into, stmt, false)
}

// firstOperand returns the leftmost SELECT of a set operation, which holds its INTO.
func firstOperand(stmt *pgquery.SelectStmt) *pgquery.SelectStmt {
	for stmt.Larg != nil {
		stmt = stmt.Larg
	}
	return stmt
}

func (b *binder) createTableAs(stmt *pgquery.CreateTableAsStmt) (*CreateTableAs, error) {
	if execute := stmt.Query.GetExecuteStmt(); execute != nil {
		return bindPrepared(b, execute, func(query *pgquery.Node) (*CreateTableAs, error) {
			return b.createTableAs(&pgquery.CreateTableAsStmt{Query: query, Into: stmt.Into, IfNotExists: stmt.IfNotExists})
		})
	}
	query := stmt.Query.GetSelectStmt()
	if query == nil {
		return nil, b.UnsupportedNode(stmt.Query, "CREATE TABLE AS ")
	}
	return b.writableTable(stmt.Into, query, stmt.IfNotExists)
}

// tableFromSteps is tableFromQuery for a query whose WITH clause may change rows.
func (b *binder) tableFromSteps(into *pgquery.IntoClause, query *pgquery.SelectStmt, ifNotExists bool) (*CreateTableAs, error) {
	if !changesRows(query.WithClause) {
		return b.tableFromQuery(into, query, ifNotExists)
	}
	b.allowLocks()
	whole := &pgquery.Node{Node: &pgquery.Node_SelectStmt{SelectStmt: query}}
	steps, err := b.modifyingWith(whole, query.WithClause, func(rest *pgquery.Node) (Statement, error) {
		return b.tableFromQuery(into, rest.GetSelectStmt(), ifNotExists)
	})
	if err != nil {
		return nil, err
	}
	return tableOfSteps(steps), nil
}

// tableOfSteps reverses CreateTableAs.Steps.
func tableOfSteps(steps *ModifyingWith) *CreateTableAs {
	c := steps.Steps[steps.Main].Statement.(*CreateTableAs)
	c.steps, steps.Steps[steps.Main].Statement = steps, nil
	return c
}

func (b *binder) tableFromQuery(into *pgquery.IntoClause, query *pgquery.SelectStmt, ifNotExists bool) (*CreateTableAs, error) {
	defer b.SkipCalls(into.SkipData)()
	c, err := b.ddl().newTable(&pgquery.CreateStmt{
		Relation: into.Rel, Options: into.Options, IfNotExists: ifNotExists,
		Oncommit: into.OnCommit, AccessMethod: into.AccessMethod, Tablespacename: into.TableSpaceName,
	})
	if err != nil {
		return nil, err
	}
	rows, err := b.query(query)
	if err != nil {
		return nil, err
	}
	if err := (resultBinder{b.Binder}).storeNames(rows); err != nil {
		return nil, err
	}
	if err := b.widenDecimals(rows, query); err != nil {
		return nil, err
	}
	if err := queryColumns(b.Reporter, c.Table, rows, syntax.Strings(into.ColNames), into.Rel.Location); err != nil {
		return nil, err
	}
	querybind.DeclareColumns(b.Binder, c.Table.Columns, rows.Schema.Fields(), rows.Node, query)
	querybind.DeclareSeconds(b.Binder, c.Table.Columns, rows.output)
	querybind.DropUnfitDomains(c.Table.Columns, rows.output, rows.Node)
	layout, tablets, err := b.ddl().definitions().CreateKeyless(c.Table, into.Options)
	if err != nil {
		return nil, err
	}
	c.setLayout(layout)
	querybind.DeclareNumbers(b.Binder, c.Table.Columns, rows.output, b.Types.Decimals.Rules())
	return &CreateTableAs{Create: c, Source: rows.Node, NoData: into.SkipData, Tablets: tablets, query: rows.output}, nil
}

// queryColumns gives a table the columns of a query. Names renames the first ones.
func queryColumns(report *syntax.Reporter, t *catalog.Table, rows *Query, names []string, location int32) error {
	switch n := rows.Schema.NumFields(); {
	case len(names) > n:
		return report.ErrorAt(sqlstate.SyntaxError, location, "table %q has %d column names, but its query has %d columns", t.Name, len(names), n)
	case n > MaxColumns:
		return report.ErrorAt(sqlstate.ProgramLimitExceeded, location, "table %q has %d columns, the limit is %d", t.Name, n, MaxColumns)
	}
	for i, f := range rows.Schema.Fields() {
		column := catalog.Column{Name: f.Name, Type: pgtypes.Plain(f.Type), Nullable: true}
		if rows.output != nil {
			keepArrowType(&column, rows.output, i, report.Semantics)
			column.SetCategories(rows.output.Categories(i))
		}
		if i < len(names) {
			column.Name = names[i]
		}
		if t.Column(column.Name) >= 0 {
			return report.ErrorAt(sqlstate.DuplicateColumn, location, "column %q is defined twice", column.Name).
				WithHint("Rename one of the query's columns with AS.")
		}
		t.Columns = append(t.Columns, column)
	}
	return nil
}

// widenDecimals gives 38 digits, and at least the scale of plain NUMERIC, to the columns that are a decimal constant or
// a cast to plain NUMERIC. Their own types fit only the query's values, so later writes would be rounded.
func (b *binder) widenDecimals(rows *Query, query *pgquery.SelectStmt) (err error) {
	unconstrained := map[string]bool{}
	for _, n := range firstOperand(query).TargetList {
		target := n.GetResTarget()
		if cast := target.Val.GetTypeCast(); target.Val.GetAConst() != nil || cast != nil && len(cast.TypeName.Typmods) == 0 {
			unconstrained[cmp.Or(target.Name, syntax.ColumnName(target.Val))] = true
		}
	}
	p, fields := ir.Identity(rows.Node), rows.Schema.Fields()
	for i, f := range fields {
		d, ok := f.Type.(*arrow.Decimal128Type)
		if !ok || !unconstrained[f.Name] {
			continue
		}
		// The digits before the point take precedence over further places.
		fields[i].Type = catalog.Decimal(38, int(max(d.Scale, min(int32(b.Types.Decimals.UnboundedScale()), 38-d.Precision+d.Scale))))
		if b.Types.Decimals.OwnScales() {
			fields[i].Type = coltype.Numeric
		}
		p.Exprs[i], err = b.Types.Convert(p.Exprs[i], fields[i].Type)
		if err != nil {
			return err
		}
		rows.Node = p
	}
	rows.Schema = arrow.NewSchema(fields, nil)
	return nil
}
