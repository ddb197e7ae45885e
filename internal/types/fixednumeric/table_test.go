package fixednumeric

import (
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
)

func TestWhichColumnsAreConverted(t *testing.T) {
	usual, quotient, plain := catalog.Decimal(38, 19), catalog.Decimal(38, 22), catalog.Declared{Plain: true}
	for _, c := range []struct {
		dt             arrow.DataType
		declared       catalog.Declared
		asValue, asKey bool
	}{
		{usual, plain, true, true},
		{usual, catalog.Declared{}, true, true},
		{usual, catalog.Declared{Precise: true}, false, false},
		{quotient, plain, true, false},
		{quotient, catalog.Declared{}, false, false},
		{arrow.ListOf(usual), plain, true, true},
	} {
		column := catalog.Column{Type: c.dt, Declared: c.declared}
		old := &catalog.Table{Columns: []catalog.Column{column, column}, PrimaryKey: []int{1}}
		now := Table(old, IsPlain)
		if Replaces(now.Columns[0].Type, c.dt) != c.asValue || Replaces(now.Columns[1].Type, c.dt) != c.asKey {
			t.Errorf("%s with %+v becomes %s, and %s in a key", c.dt, c.declared, now.Columns[0].Type, now.Columns[1].Type)
		}
		if Table(now, IsPlain) != now || coltype.HasNumeric(old.Columns[0].Type) {
			t.Errorf("%s is converted twice or in place", c.dt)
		}
	}
}

func TestOldRowsKeepTheirDefault(t *testing.T) {
	c := Column(catalog.Column{Type: catalog.Decimal(38, 19), Default: "10.5000000000000000000", WrittenDefault: "10.50"})
	if c.MissingValue() != "10.5" || c.Default != "10.50" {
		t.Errorf("old rows have %s, and new ones %s", c.MissingValue(), c.Default)
	}
}

func TestArrayDefaultsLoseTheirZeros(t *testing.T) {
	for stored, want := range map[string]string{
		"array[-1.50, null, 10.00]::decimal(38,19)[]": "'{-1.5,null,10}'",
		"array[]::decimal(38,19)[]":                   "'{}'",
		"array[random()]::decimal(38,19)[]":           "array[random()]::decimal(38,19)[]",
	} {
		if got := Column(catalog.Column{Type: arrow.ListOf(catalog.Decimal(38, 19)), Default: stored}).Default; got != want {
			t.Errorf("%s becomes %s", stored, got)
		}
	}
}
