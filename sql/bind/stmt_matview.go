package bind

import (
	"cmp"
	"context"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/ir"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/tabledef"
	"skein/sql/parse"
	"skein/sqlstate"
)

func init() {
	register((*binder).createMaterializedView, pgquery.ObjectType_OBJECT_MATVIEW)
	register((*binder).refreshMaterializedView)
}

// createMaterializedView binds a CREATE TABLE AS whose table also stores its query.
func (b *binder) createMaterializedView(stmt *pgquery.CreateTableAsStmt) (*CreateTableAs, error) {
	v, err := b.defineView(stmt.Into.Rel, stmt.Into.ColNames, stmt.Query)
	if err != nil {
		return nil, err
	}
	if v.Schema == "" {
		return nil, b.Unsupported(stmt.Into.Rel.Location, "a materialized view that is temporary or reads a temporary table")
	}
	if err := tabledef.CheckMaterializedOptions(b.Reporter, stmt.Into.Options); err != nil {
		return nil, err
	}
	into := proto.CloneOf(stmt.Into)
	v.View.Refresh, into.Options, err = tabledef.CutRefreshOptions(b.ddl().definitions(), v, into.Options)
	if err != nil {
		return nil, err
	}
	if enterKeptZone(b, v) {
		return b.createMaterializedView(stmt)
	}
	b.ReadsNoRows, v.View.Materialized = stmt.Into.SkipData, true
	b.Types.Dates.Order, b.Types.Dates.Varies = "", !v.Maintained() // Each refresh follows the same rules.
	out, err := b.tableFromQuery(into, spelledQuery(b, foldedIfNeeded(b, stmt.Query).GetSelectStmt()), stmt.IfNotExists)
	if err != nil {
		return nil, err
	}
	v.View.Unpopulated = out.NoData
	out.Create.Table.View = v.View
	keepPadding(out, v.IsRollup())
	return out, nil
}

// keepPadding records the length of an aggregate of a CHAR(n), from which readers restore the padding. Only a rollup
// declares it. Other views have PostgreSQL's BPCHAR there, on which released programs rely.
func keepPadding(out *CreateTableAs, declare bool) {
	for i := range out.Create.Table.Columns {
		c := &out.Create.Table.Columns[i]
		if c.Declared.Text != catalog.Char || c.MaxLength > 0 {
			continue
		}
		if length, _ := pgtypes.CharacterLength(out.query.Fields[i].Type); declare {
			c.MaxLength = length
		} else if c.ArrowType == "" {
			c.ArrowType = arrowtype.Text{Padding: length}.Remembered()
		}
	}
}

// enterKeptZone replaces the binder by one in the time zone of a view that is not maintained, if that differs. The
// statement must then be bound from its start.
func enterKeptZone(b *binder, v *catalog.Table) (replaced bool) {
	if !v.KeepsOnlyZone() {
		return false
	}
	session, inspect := b.Session, b.Inspect
	session.Zone = cmp.Or(v.View.Refresh.Zone, "UTC")
	if session.Zone == cmp.Or(b.Session.Zone, "UTC") {
		return false
	}
	*b = *newBinder(b.Ctx, b.Statement(), session, b.Env.Catalog, nil)
	b.Inspect = inspect
	return true
}

// holdsPlaces reports whether a column has a different decimal type than its query computes, with 38 digits and at
// least the computed scale. That applies to columns of constants, and to the wide products that earlier releases
// stored.
func holdsPlaces(column, computed arrow.DataType) bool {
	to, ok := column.(*arrow.Decimal128Type)
	from, also := computed.(*arrow.Decimal128Type)
	return ok && also && *to != *from && to.Precision == catalog.MaxDecimalPrecision && to.Scale >= from.Scale
}

// changesScales reports whether a column and its query differ in which numbers are numerics. That applies to columns of
// constants, and to the views that were created under fixed scales.
func changesScales(column, computed arrow.DataType) bool {
	if coltype.IsNested(column) {
		return !arrow.TypeEqual(column, computed) && coltype.PartsMatch(column, computed, func(a, b arrow.DataType) bool {
			return arrow.TypeEqual(a, b) || changesScales(a, b)
		})
	}
	if coltype.IsNumeric(computed) {
		return sqltype.IsDecimal(column) || sqltype.IsFloat(column)
	}
	return arrow.TypeEqual(column, coltype.Numeric) && sqltype.IsDecimal(computed)
}

// refreshMaterializedView binds the replacement of the view's table. Readers are never
// blocked, so CONCURRENTLY changes nothing.
func (b *binder) refreshMaterializedView(stmt *pgquery.RefreshMatViewStmt) (*CreateTableAs, error) {
	if err := b.CheckTableRef(stmt.Relation); err != nil {
		return nil, err
	}
	v, err := b.Resolver.Table(stmt.Relation)
	if err != nil {
		return nil, err
	}
	location := stmt.Relation.Location
	if v.Kind() != catalog.KindMaterializedView {
		return nil, b.ErrorAt(sqlstate.WrongObjectType, location, "%s is a %s, not a materialized view", v.QualifiedName(), v.Kind())
	}
	if enterKeptZone(b, v) {
		return b.refreshMaterializedView(stmt)
	}
	if v.Maintained() { // The refresh binds the query again, without the session's text styles.
		b.Inspect = nil
	}
	return refreshOf(b, v, location, stmt.SkipData)
}

// Refresh binds the REFRESH of a materialized view without looking up its name. The statement is a *CreateTableAs.
func Refresh(ctx context.Context, session Session, tables Catalog, view *catalog.Table, noData bool) (*Bound, error) {
	times := new(querybind.FileTimes)
	session = querybind.WithInference(session, querybind.FileInference{Times: times, Nested: new(querybind.NestedValues)})
	refresh := func(b *binder) (*Bound, error) {
		b.Types.Dates.Varies = !view.Maintained()
		out, err := refreshOf(b, view, -1, noData)
		if err = cmp.Or(err, b.Resolver.Denied()); err != nil {
			return nil, err
		}
		if err := checkScans(out); err != nil {
			return nil, err
		}
		if err := b.decideDates(out); err != nil {
			return nil, err
		}
		return boundBy(b, out), nil
	}
	return newBinder(ctx, &parse.Statement{}, session, tables, nil).withFileTimes(times, nil, func(b *binder) (*Bound, error) {
		return b.withNestedValues(nil, refresh)
	})
}

func refreshOf(b *binder, v *catalog.Table, location int32, noData bool) (*CreateTableAs, error) {
	b.ReadsNoRows = noData
	rows, err := b.ExpandView(v, location)
	if err != nil {
		return nil, err
	}
	columns := refreshedColumns(b, v, rows)
	if err := widenTypes(b, v, columns, rows); err != nil {
		return nil, err
	}
	stored, surplus := ir.Identity(rows.Node), false
	for i, c := range columns {
		if dt := rows.Fields[i].Type; changesScales(c.Type, dt) {
			stored.Exprs[i], rows.Node = b.Types.Cast(stored.Exprs[i], c.Type, location), stored
			continue
		}
		if holdsPlaces(c.Type, rows.Fields[i].Type) {
			stored.Exprs[i], err = b.Types.Convert(stored.Exprs[i], c.Type)
			if err != nil {
				return nil, err
			}
			rows.Node = stored
			surplus = surplus || sqltype.AsDecimal(c.Type).Scale > sqltype.AsDecimal(rows.Fields[i].Type).Scale
			continue
		}
		now := catalog.TypeName(rows.Fields[i].Type)
		if now == catalog.TypeName(c.Type) {
			continue
		}
		if !sqltype.Holds(c.Type, rows.Fields[i].Type) {
			return nil, b.ErrorAt(sqlstate.DatatypeMismatch, location, "the query of %s now gives column %q the type %s", v.QualifiedName(), c.Name, now).
				WithHint("%s", recreateHint(v))
		}
		stored.Exprs[i], rows.Node = b.Types.Cast(stored.Exprs[i], c.Type, location), stored
	}
	definition := *v.View
	definition.Unpopulated = noData
	table := &catalog.Table{Schema: v.Schema, Name: v.Name, Columns: columns, Partitioning: v.Partitioning, Indexes: v.Indexes, View: &definition}
	tableoption.CopyToRefresh(table, v)
	return &CreateTableAs{
		Create: &CreateTable{Table: table, Replace: true, Replicas: v.Replicas},
		Source: b.Build.WithCTEs(rows.Node), NoData: noData, Tablets: len(v.Tablets), SurplusPlaces: surplus,
	}, nil
}

func recreateHint(v *catalog.Table) string {
	if v.HasFrozenPeriods() {
		return "Copy the view's frozen rows into a table. Then drop the view and create it again."
	}
	return "Drop the view and create it again."
}
