package bind

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/types/coltype"
	"skein/sql/internal/ir"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/typecheck"
)

// ColumnPlaces returns the check on the decimal places of the values that a writer with the given rules stores into a
// column. It is nil unless the column is a plain NUMERIC.
func ColumnPlaces(c *catalog.Column, rules catalog.NumericRules) *casts.PlacesCheck {
	if scale, plain := typecheck.PlainScale(c, rules); plain {
		return &casts.PlacesCheck{Scale: scale}
	}
	return nil
}

// ParamPlaces returns the check of the arguments that are converted to the type of the parameter with index i.
// It is nil unless the parameter is stored into a plain NUMERIC.
func (b *Bound) ParamPlaces(i int) *casts.PlacesCheck {
	if i >= len(b.uses) || b.uses[i]&typecheck.ParamPlain == 0 {
		return nil
	}
	leaf, _ := coltype.Leaf(b.Params[i])
	if d, ok := leaf.(*arrow.Decimal128Type); ok {
		return &casts.PlacesCheck{Scale: int(d.Scale)}
	}
	return nil
}

// writableTable binds a CREATE TABLE AS whose table can be written later. Under PostgreSQL's rules, a decimal without a
// declared precision becomes a plain NUMERIC, because its own type fits only the query's values.
func (b *binder) writableTable(into *pgquery.IntoClause, query *pgquery.SelectStmt, ifNotExists bool) (*CreateTableAs, error) {
	computed, err := b.tableFromSteps(into, query, ifNotExists)
	if err != nil {
		return nil, err
	}
	if b.Types.Decimals.Rules() != catalog.PostgreSQLNumerics {
		return computed, b.storeExponentsAsDoubles(computed)
	}
	out, table, p := *computed, *computed.Create.Table, ir.Identity(computed.Source)
	table.Columns = slices.Clone(table.Columns)
	for i := range table.Columns {
		c := &table.Columns[i]
		leaf, dims := coltype.Leaf(c.Type)
		d, ok := leaf.(*arrow.Decimal128Type)
		if !computed.query.IsPlainNumeric(i) {
			continue
		}
		plain := sqltype.WithoutPrecision(typecheck.AsNumeric(c.Type))
		if ok && !b.Types.Decimals.OwnScales() {
			scale := max(d.Scale, scalar.UnboundedScale)
			if d.Precision-d.Scale > catalog.MaxDecimalPrecision-scale {
				out.Fallback = computed
			}
			plain = coltype.ArrayOf(catalog.Decimal(catalog.MaxDecimalPrecision, int(scale)), dims)
		}
		if !arrow.TypeEqual(c.Type, plain) {
			b.Types.Traits.Set(p.Exprs[i], computed.query.Traits(i))
			p.Exprs[i], err = b.Types.Convert(p.Exprs[i], plain)
			if err != nil {
				return nil, err
			}
			c.Type, c.Declared.Plain, out.Source = plain, c.Declared.Plain || !ok, p
		}
	}
	out.Create = new(*computed.Create)
	out.Create.Table = &table
	return &out, nil
}

// storeExponentsAsDoubles gives DuckDB's type to the columns of constants such as 5e-2. A decimal would store a later 3e-12 as 0.
func (b *binder) storeExponentsAsDoubles(c *CreateTableAs) (err error) {
	p := ir.Identity(c.Source)
	for i := range c.Create.Table.Columns {
		column := &c.Create.Table.Columns[i]
		if t := c.query.Traits(i); !sqltype.IsDecimal(column.Type) || !t.Exponent || !t.Constant || !b.FollowsDuckDB() {
			continue
		}
		p.Exprs[i], err = b.Types.Convert(p.Exprs[i], catalog.Double)
		if err != nil {
			return err
		}
		column.Type, c.Source = catalog.Double, p
	}
	return nil
}
