package minversion

import (
	"testing"
	"time"

	"skein/catalog"
	"skein/internal/types/arrowtype"
)

func TestEachPlaceOfStoredSQLCounts(t *testing.T) {
	for text, want := range map[string]int{"/* skein: version=9 */ x": 9, "/* skein: version=5 */ x": 7, "x || '/* skein: version=9 */ '": 0} {
		query := &catalog.View{Query: text}
		function := &catalog.Object{Function: &catalog.Function{Body: *query}}
		domain := &catalog.Object{Domain: &catalog.Domain{Checks: []catalog.Check{{Expr: text}}}}
		for name, table := range map[string]*catalog.Table{
			"view":      {View: query},
			"default":   {Columns: []catalog.Column{{Default: text}}},
			"generated": {Columns: []catalog.Column{{Generated: text}}},
			"domain":    {Columns: []catalog.Column{{Domain: domain}}},
			"call":      {Checks: []catalog.Check{{Calls: &catalog.Calls{Inner: []*catalog.Object{function}}}}},
			"check":     {Checks: []catalog.Check{{Expr: text}}},
			"index":     {Indexes: []catalog.Index{{Parts: []string{"a", text}}}},
			"predicate": {Indexes: []catalog.Index{{Where: text}}},
			"policy":    {RowSecurity: &catalog.RowSecurity{Policies: []catalog.Policy{{Check: query}}}},
		} {
			if got := Of([]*catalog.Table{nil, table, {}}, nil); got != want {
				t.Errorf("%s with %s needs version %d", name, text, got)
			}
		}
		parameter := &catalog.Object{Function: &catalog.Function{Params: []catalog.Column{{Default: text}}}}
		domainDefault := &catalog.Object{Domain: &catalog.Domain{Base: catalog.Column{Default: text}}}
		for i, o := range []*catalog.Object{function, domain, parameter, domainDefault} {
			if got := Of(nil, []*catalog.Object{o, nil}); got != want {
				t.Errorf("object %d with %s needs version %d", i, text, got)
			}
		}
	}
}

func TestRollupByANumber(t *testing.T) {
	for want, column := range map[int]catalog.Column{7: {Type: catalog.Double}, 0: {Type: catalog.TimestampTZ}} {
		view := &catalog.View{Materialized: true, Refresh: &catalog.RefreshOptions{Freeze: catalog.Freeze{After: time.Hour}}}
		if got := Of([]*catalog.Table{{Columns: []catalog.Column{column}, View: view}}, nil); got != want {
			t.Errorf("a rollup by %s needs version %d", column.Type, got)
		}
	}
}

func TestLongDecimals(t *testing.T) {
	for want, wasShort := range map[int]bool{7: true, 0: false} {
		columns := []catalog.Column{{Type: catalog.Decimal(30, 2), WasShortDecimal: wasShort}}
		if got := Of([]*catalog.Table{{Columns: columns}}, nil); got != want {
			t.Errorf("the version is %d, want %d", got, want)
		}
	}
}

func TestShapesOfColumns(t *testing.T) {
	for _, c := range []struct {
		shape arrowtype.Shape
		want  int
	}{
		{arrowtype.Nested(arrowtype.Shape{Document: arrowtype.Compact}), 7},
		{arrowtype.Shape{Variant: true}, 7},
		{arrowtype.Shape{TimeFormat: "H:MM"}, 0},
		{arrowtype.MapOf(arrowtype.Shape{}, arrowtype.Shape{}), 0}, // An ingest of release 0.6 stores it too.
	} {
		table := &catalog.Table{Columns: []catalog.Column{{ArrowType: c.shape.Remembered()}}}
		if got := Of([]*catalog.Table{table}, nil); got != c.want {
			t.Errorf("%+v needs version %d, want %d", c.shape, got, c.want)
		}
	}
}
