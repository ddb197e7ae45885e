package wiretest

import (
	"reflect"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"skein/catalog"
	"skein/sqlstate"
)

// SampleTypes are SQL types of every form the wire must carry.
func SampleTypes() []arrow.DataType {
	types := []arrow.DataType{
		catalog.Boolean, catalog.SmallInt, catalog.Integer, catalog.BigInt, catalog.Real, catalog.Double,
		catalog.Text, catalog.Bytea, catalog.Date, catalog.Time, catalog.Timestamp, catalog.TimestampTZ,
		catalog.Interval, catalog.UUID, catalog.Null, catalog.Decimal(10, 2), catalog.Decimal(38, 10),
		catalog.PhysicalType(catalog.Decimal(15, 3)), arrow.ListOf(catalog.Text), arrow.ListOf(arrow.ListOf(catalog.BigInt)),
	}
	for _, digits := range []int{0, 3, 9} {
		for _, zone := range []bool{false, true} {
			dt, err := catalog.TimestampOf(digits, zone)
			if err != nil {
				panic(err)
			}
			types = append(types, dt)
		}
	}
	return types
}

// SampleTable returns a table with four columns and two tablets.
func SampleTable() *catalog.Table {
	return &catalog.Table{
		ID: 11, Schema: "public", Name: "t",
		Columns: []catalog.Column{
			{Name: "a", Type: catalog.BigInt}, {Name: "b", Type: catalog.Text, Nullable: true},
			{Name: "c", Type: catalog.Decimal(12, 2)}, {Name: "d", Type: catalog.Date},
		},
		Tablets: []catalog.Tablet{{ID: 21, Generation: 1}, {ID: 22, Generation: 1}},
	}
}

// SamePlan compares plans by content: types by meaning, NaN equal to itself.
func SamePlan() cmp.Options {
	return cmp.Options{
		cmp.Comparer(func(a, b *arrow.Schema) bool { return a == b || a != nil && b != nil && a.Equal(b) }),
		cmp.Comparer(func(a, b arrow.DataType) bool { return arrow.TypeEqual(a, b) }),
		cmp.Comparer(func(a, b *catalog.Table) bool { return a == b }),
		cmpopts.EquateNaNs(),
		cmp.Exporter(func(reflect.Type) bool { return true }),
	}
}

// Resolver returns a table resolver that knows only the given table.
func Resolver(table *catalog.Table) func(catalog.TableID) (*catalog.Table, error) {
	return func(id catalog.TableID) (*catalog.Table, error) {
		if id != table.ID {
			return nil, sqlstate.New(sqlstate.UndefinedTable, "no table %d", id)
		}
		return table, nil
	}
}
