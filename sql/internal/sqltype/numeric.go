package sqltype

import (
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/planner"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// IsDecimalOrNumeric reports whether PostgreSQL calls dt numeric.
func IsDecimalOrNumeric(dt arrow.DataType) bool { return IsDecimal(dt) || coltype.IsNumeric(dt) }

// WithoutPrecision returns dt with plain NUMERIC in place of each numeric that has a declared precision.
func WithoutPrecision(dt arrow.DataType) arrow.DataType {
	return coltype.MapNumerics(dt, func(t *coltype.NumericType) arrow.DataType { return plainNumeric(t.Fixed) })
}

func plainNumeric(fixed arrow.DataType) arrow.DataType {
	return coltype.NumericOf(0, 0).WithFixed(fixed)
}

// WithFixed returns dt with the Fixed types that another type has in the places of its numerics.
func WithFixed(dt, other arrow.DataType) arrow.DataType {
	other = coltype.FixedType(other)
	if t, ok := dt.(*coltype.NumericType); ok && (IsDecimal(other) || IsFloat(other)) {
		return t.WithFixed(other)
	}
	parts := coltype.Parts(other)
	if !coltype.HasNumeric(dt) || len(parts) == 0 || len(parts) != len(coltype.Parts(dt)) {
		return dt
	}
	return coltype.MapParts(dt, func(i int, part arrow.DataType) arrow.DataType { return WithFixed(part, parts[i]) })
}

// wideNumericType resolves a declaration that no decimal can hold.
func wideNumericType(r *syntax.Reporter, precision, scale int, location int32) (Type, error) {
	if precision < 1 || max(precision, scale, -scale) > numeric.MaxPrecision {
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, location,
			"numeric(%d,%d): the precision must be 1 to %[3]d and the scale -%[3]d to %[3]d", precision, scale, numeric.MaxPrecision)
	}
	t := coltype.NumericOf(precision, scale)
	return Type{DataType: t}, syntax.RequireGate(r, compat.Numerics, location, t.String())
}

// exactlyNumeric is ConvertExact to a numeric type.
func exactlyNumeric(v numeric.Value, t *coltype.NumericType) (*planner.Literal, bool) {
	fitted, err := v, error(nil)
	if t.Precision > 0 {
		fitted, err = v.Fit(t.Precision, t.Scale)
	}
	return &planner.Literal{Value: fitted.Append(nil), DataType: t}, err == nil && fitted.Cmp(v) == 0
}

// exactlyFromNumeric is ConvertExact for a numeric.
func exactlyFromNumeric(v numeric.Value, dt arrow.DataType) (*planner.Literal, bool) {
	if t, ok := dt.(*coltype.NumericType); ok {
		return exactlyNumeric(v, t)
	}
	scale := AsDecimal(dt).Scale
	x, exact := v.Exactly(int(scale))
	if !exact {
		return nil, false
	}
	return exactlyDecimal(x.Num(), &arrow.Decimal128Type{Precision: catalog.MaxDecimalPrecision, Scale: scale}, dt)
}

// formatNumeric is FormatLiteral for a numeric or an array of those. The SQL keeps the scales under all numeric rules.
func formatNumeric(l *planner.Literal) string {
	text := numericText(l)
	if len(text) < catalog.MaxDecimalPrecision && decimalText.MatchString(text) {
		return text
	}
	return sqllex.QuoteString(text)
}

func numericText(l *planner.Literal) string {
	switch {
	case l.Value == nil:
		return "NULL"
	case coltype.IsNumeric(l.DataType):
		return numeric.Decode(l.Value.([]byte)).String()
	}
	var items []string
	for _, part := range l.Parts() {
		items = append(items, numericText(part))
	}
	return "{" + strings.Join(items, ",") + "}"
}
