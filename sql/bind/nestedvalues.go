package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/arrowtype"
	"skein/sql/internal/querybind"
)

// withNestedValues calls bind with a new binder. DuckDB's dialect gives types to the arrays, maps and nested times of JSON
// files, which release 0.6 reads as JSON and text. typecheck.Shapes restores those where an expression needs them. If that
// does not suffice, the statement is bound again without the times, and then without any of these types. It gets a notice.
func (b *binder) withNestedValues(params []arrow.DataType, bind func(*binder) (*Bound, error)) (*Bound, error) {
	stmt, session, tables := b.Statement(), b.Session, b.Env.Catalog
	found := querybind.NestedOf(session)
	bound, err := bind(b)
	if !found.Found {
		return bound, err
	}
	retyped := b.retypedBelowViews(bound)
	changesText := found.FoundTimes && b.Types.Shapes.ChangesText
	if err == nil && !changesText && retyped == nil {
		return bound, nil
	}
	rebind := func(nested *querybind.NestedValues, notice string) *Bound {
		other := newBinder(b.Ctx, stmt, querybind.WithNested(session, nested), tables, params)
		again, err := bind(other)
		if err != nil || !hasColumnTypes(again, retyped) {
			return nil
		}
		b.Types.FileTimes.Printed = other.Types.FileTimes.Printed
		querybind.Notice(other.Resolver, "because the statement or a view above its table needs that, "+notice)
		return again
	}
	if found.FoundTimes {
		if again := rebind(&querybind.NestedValues{WithoutTimes: true}, "the nested dates and times in the file stay text"); again != nil {
			return again, nil
		}
	}
	if again := rebind(&querybind.NestedValues{WithoutLists: true}, "the nested arrays and maps in the file stay JSON or structs, and a subscript of JSON counts from 0"); again != nil {
		return again, nil
	}
	return bound, err
}

// retypedBelowViews returns the columns that stored queries use, and to which a CREATE OR REPLACE TABLE gives one of those
// types in place of another. bound may be nil.
func (b *binder) retypedBelowViews(bound *Bound) []catalog.Column {
	t := replacingTable(bound)
	if t == nil || b.Env.Relations.Readers == nil {
		return nil
	}
	var retyped []catalog.Column
	isRetyped := func(c catalog.Column) bool { return arrowtype.ShapeOf(c.ArrowType).Has(arrowtype.Shape.IsRetyped) }
	for _, old := range b.Env.Relations.Readers.UsedColumns(t.Schema, t.Name) {
		if at := t.Column(old.Name); at >= 0 && isRetyped(t.Columns[at]) && !arrow.TypeEqual(old.Type, t.Columns[at].Type) {
			retyped = append(retyped, old)
		}
	}
	return retyped
}

// replacingTable returns the new table of a CREATE OR REPLACE TABLE AS, and nil for other statements.
func replacingTable(bound *Bound) *catalog.Table {
	if bound == nil {
		return nil
	}
	if c, ok := bound.Statement.(*CreateTableAs); ok && c.Create.Replace {
		return c.Create.Table
	}
	return nil
}

// hasColumnTypes reports whether the new table of a statement has some columns with their types.
func hasColumnTypes(bound *Bound, columns []catalog.Column) bool {
	t := replacingTable(bound)
	return !slices.ContainsFunc(columns, func(old catalog.Column) bool {
		at := t.Column(old.Name)
		return at < 0 || !arrow.TypeEqual(old.Type, t.Columns[at].Type)
	})
}
