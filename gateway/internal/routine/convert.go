package routine

import (
	"context"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/bind"
	"skein/sql/parse"
	"skein/sqlstate"
)

// convert converts a value as an assignment does.
func (r *Run) convert(ctx context.Context, v value, to *bind.VariableType) (value, error) {
	isRow := to.IsRecord() || to.Type.ID() == arrow.STRUCT
	hasRules := to.Domain != nil || to.MaxLength > 0 || to.Declared.Precise
	switch {
	case to.IsRecord() && v.isRow() && !v.isNull():
		return v, nil
	case v.isNull() && to.Domain == nil:
		return valueOf(nil, to.ValueType()), nil
	case isRow && v.isRow() && to.Domain == nil:
		return r.convertRow(ctx, v, to)
	case to.IsRecord() && v.DataType.ID() == arrow.STRING:
		return value{}, sqlstate.New(sqlstate.FeatureNotSupported, "input of anonymous composite types is not implemented")
	case to.IsRecord():
		return value{}, sqlstate.New(sqlstate.DatatypeMismatch, "cannot assign non-composite value to a record variable")
	case !hasRules && sameType(v.DataType, to.Type):
		return v, nil
	}
	n := &names{numbered: []value{v}}
	key := formulaKey{text: "assign " + typeID(v.DataType) + " to " + typeID(to.Type)}
	if hasRules {
		key.text += fmt.Sprint(to.MaxLength, to.Declared, to.DomainID())
	}
	return required(r.byFormula(ctx, key, n, formulaBinder{
		statement: func() (*parse.Statement, error) { return nil, nil },
		bind: func(b bind.ValueBinder) (planner.Expr, error) {
			if _, err := n.Lookup([]string{"$1"}); err != nil {
				return nil, err
			}
			return b.Assignment(v.DataType, &to.Column)
		},
	}))
}

// typeID distinguishes a type from those that need another conversion.
func typeID(dt arrow.DataType) string {
	if pgtypes.IsAlias(dt) || coltype.HasLabels(dt) {
		length, _ := pgtypes.CharacterLength(dt)
		return fmt.Sprint(catalog.QualifiedTypeName(dt), pgtypes.OIDOf(dt), length)
	}
	return catalog.TypeName(dt)
}

// convertRow converts the fields of a row by their positions. Those that the row lacks become NULL.
func (r *Run) convertRow(ctx context.Context, row value, to *bind.VariableType) (value, error) {
	given, err := row.parts()
	if err != nil {
		return value{}, err
	}
	fields := nullFields(to.Type)
	if err := r.checkFieldCount(ctx, len(given), len(fields)); err != nil {
		return value{}, err
	}
	for i := range fields {
		declared := undeclared(fields[i].DataType)
		if to.Fields != nil {
			declared = &to.Fields[i]
		}
		fields[i], err = r.convertField(ctx, fieldOrNull(given, i), declared)
		if err != nil {
			return value{}, err
		}
	}
	return rowValue(to.Type, fields), nil
}

// convertField is convert for a field, whose type is fixed by that of its row.
func (r *Run) convertField(ctx context.Context, v value, to *bind.VariableType) (planner.Literal, error) {
	v, err := r.convert(ctx, v, to)
	if err == nil && to.IsRecord() && !v.isNull() {
		v, err = r.convert(ctx, v, textType)
	}
	if err != nil {
		return planner.Literal{}, err
	}
	if !arrow.TypeEqual(v.DataType, to.ValueType()) {
		return planner.Literal{}, sqlstate.New(sqlstate.DatatypeMismatch, "a field of type %s cannot hold a value of type %s",
			catalog.TypeName(to.ValueType()), catalog.TypeName(v.DataType)).WithHint("An array in a row or a set has a fixed number of dimensions.")
	}
	field, err := v.literal()
	if err != nil {
		return planner.Literal{}, err
	}
	return planner.Literal{Value: field.Value, DataType: to.ValueType()}, nil
}

// text returns a value as a client sees it. It reports false for NULL.
func (r *Run) text(ctx context.Context, v value) (_ string, present bool, err error) {
	if v.isNull() {
		return "", false, nil
	}
	if v.DataType != catalog.Text {
		if v, err = r.compute(ctx, "SELECT pg_catalog.format('%s', $1)", v); err != nil {
			return "", false, err
		}
	}
	text, _ := v.Value.(string)
	return text, true, nil
}
