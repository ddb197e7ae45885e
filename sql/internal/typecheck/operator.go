package typecheck

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/cmpop"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// Operators types the operands of comparisons, arithmetic and ||, and then applies the operator's
// function. It builds on a Checker's conversions and calls, which do not use it.
type Operators struct {
	report *syntax.Reporter
	types  *Checker
}

// Compare applies a comparison operator. A literal takes the type of the other operand
// if that keeps its value, so that a column needs no cast.
func (o *Operators) Compare(op string, left, right planner.Expr, location int32) (planner.Expr, error) {
	o.types.Params.noteComparison(op, left, right)
	keys, err := o.types.Shapes.variantKeys(op, left, right)
	if err != nil {
		return nil, err
	}
	if keys != nil {
		return o.types.Call(op, keys, location)
	}
	categories := o.types.Orders.compared(op, left, right)
	left, err = o.types.FileTimes.parameterBeside(left, right)
	if err == nil {
		right, err = o.types.FileTimes.parameterBeside(right, left)
	}
	if err == nil {
		left, right, err = o.InferOperands(left, right)
	}
	if err != nil {
		return nil, err
	}
	if texts := o.textComparison(left, right, location); texts != nil && operatorUses[op] == ParamOrdered {
		return texts.order(op, left, right)
	}
	if common, ok := sqltype.Common(left.Type(), right.Type()); ok && isNanoseconds(common) && cmpop.Is(op) {
		op, left, right, err = o.nanosecondOperands(op, left, right, common, location)
	} else {
		left, right, err = o.Comparable(op, left, right, location)
	}
	if err != nil {
		return nil, err
	}
	if categories != "" {
		return o.types.Orders.compare(op, []planner.Expr{left, right}, categories, location)
	}
	return o.types.Call(op, []planner.Expr{left, right}, location)
}

// Comparable converts two operands to types that can be compared.
func (o *Operators) Comparable(op string, left, right planner.Expr, location int32) (planner.Expr, planner.Expr, error) {
	keys, err := o.types.Shapes.variantKeys(op, left, right)
	if err != nil {
		return nil, nil, err
	}
	if keys != nil {
		return keys[0], keys[1], nil
	}
	if left, right, err = o.InferOperands(left, right); err != nil {
		return nil, nil, err
	}
	if texts := o.textComparison(left, right, location); texts != nil {
		return texts.keys(left, right)
	}
	if left, right, err = o.types.Aliases.comparedCharacters(left, right); err != nil {
		return nil, nil, err
	}
	pair, err := o.types.DuckDB.singles([]planner.Expr{left, right}, location)
	if err == nil {
		pair, err = o.types.Shapes.commonLists(pair)
	}
	if err != nil {
		return nil, nil, err
	}
	left, right = pair[0], pair[1]
	if left, err = o.types.DuckDB.compared(left, right, location); err == nil {
		right, err = o.types.DuckDB.compared(right, left, location)
	}
	if err != nil {
		return nil, nil, err
	}
	if o.types.reals.isReal(left) && o.types.reals.isReal(right) {
		pair, err := o.types.allNarrowed([]planner.Expr{left, right})
		if err != nil {
			return nil, nil, err
		}
		left, right = pair[0], pair[1]
	}
	left, right = o.types.Decimals.comparedWith(left, right), o.types.Decimals.comparedWith(right, left)
	lt, rt := left.Type(), right.Type()
	if lt == catalog.JSON || rt == catalog.JSON {
		return nil, nil, o.report.ErrorAt(sqlstate.UndefinedFunction, location, "operator does not exist: %s %s %s", catalog.TypeName(lt), op, catalog.TypeName(rt)).
			WithHint("Values of type json cannot be compared. Cast them to jsonb, or extract text with ->>.")
	}
	if arrow.TypeEqual(lt, rt) {
		return left, right, nil
	}
	if l, ok := right.(*planner.Literal); ok {
		if same, ok := sqltype.ConvertExact(l, lt); ok {
			return left, o.report.At(same, o.report.LocationOf(right)), nil
		}
	}
	if l, ok := left.(*planner.Literal); ok {
		if same, ok := sqltype.ConvertExact(l, rt); ok {
			return o.report.At(same, o.report.LocationOf(left)), right, nil
		}
	}
	if sqltype.IsDecimal(lt) && sqltype.IsDecimal(rt) {
		// Compared as they are: a common type could be too wide.
		return left, right, nil
	}
	common, ok := sqltype.Common(lt, rt)
	if coltype.IsNested(lt) {
		common, ok = o.types.DuckDB.common(lt, rt)
	}
	if !ok {
		return nil, nil, o.UndefinedOperator(op, lt, rt, location)
	}
	if sqltype.IsDecimal(common) {
		return o.decimals(left, right)
	}
	if isNanoseconds(common) && op == "=" {
		_, left, right, err = o.nanosecondOperands(op, left, right, common, location)
		return left, right, err
	}
	if left, err = o.types.Convert(left, common); err != nil {
		return nil, nil, err
	}
	right, err = o.types.Convert(right, common)
	return left, right, err
}

// InferOperands gives an untyped operand the type of the other. Two untyped operands
// become text.
func (o *Operators) InferOperands(left, right planner.Expr) (planner.Expr, planner.Expr, error) {
	if id := left.Type().ID(); id == arrow.STRUCT || id == arrow.LIST {
		rows := o.types.Constructors.retypeRows(left, o.types.Constructors.byPosition(left, right))
		left, right = rows[0], rows[1]
	}
	left, right = o.types.DuckDB.numberBeside(left, right.Type()), o.types.DuckDB.numberBeside(right, left.Type())
	var err error
	if IsUntyped(left) && IsUntyped(right) {
		if left, err = o.types.Convert(left, catalog.Text); err != nil {
			return nil, nil, err
		}
	}
	if IsUntyped(left) {
		if left, err = o.types.Infer(left, o.types.reals.typeForString(left, right)); err != nil {
			return nil, nil, err
		}
	}
	if IsUntyped(right) {
		if right, err = o.types.Infer(right, o.types.reals.typeForString(right, left)); err != nil {
			return nil, nil, err
		}
	}
	return left, right, nil
}

// decimals converts the integer operands to decimals. A constant gets exactly its own digits, and any other integer the
// digits of its type.
func (o *Operators) decimals(left, right planner.Expr) (planner.Expr, planner.Expr, error) {
	operands := []planner.Expr{left, right}
	for i, e := range operands {
		if !sqltype.IsInteger(e.Type()) {
			continue
		}
		if l, ok := e.(*planner.Literal); ok {
			operands[i] = o.report.At(sqltype.MinimalDecimal(l), o.report.LocationOf(e))
			continue
		}
		converted, err := o.types.Convert(e, sqltype.IntegerDecimal(e.Type()))
		if err != nil {
			return nil, nil, err
		}
		operands[i] = converted
	}
	return operands[0], operands[1], nil
}

// UndefinedOperator returns the error for operand types that op does not accept.
func (o *Operators) UndefinedOperator(op string, left, right arrow.DataType, location int32) error {
	return o.report.ErrorAt(sqlstate.UndefinedFunction, location, "operator does not exist: %s %s %s",
		catalog.TypeName(left), op, catalog.TypeName(right)).
		WithHint("No operator matches these types. Cast one side, as in CAST(... AS %s).", catalog.TypeName(left))
}

// Arithmetic applies a binary arithmetic operator, after converting its operands.
func (o *Operators) Arithmetic(op string, left, right planner.Expr, location int32) (_ planner.Expr, err error) {
	if left, err = o.types.Shapes.VariantNumber(left); err != nil {
		return nil, err
	}
	if right, err = o.types.Shapes.VariantNumber(right); err != nil {
		return nil, err
	}
	if o.types.DuckDB.hasExponent(left, right) {
		return o.types.DuckDB.scientific(op, left, right, location)
	}
	return o.arithmetic(op, left, right, location)
}

func (o *Operators) arithmetic(op string, left, right planner.Expr, location int32) (planner.Expr, error) {
	o.types.Params.noteArithmetic(op, left, right)
	left, err := o.types.Decimals.Operand(left)
	if err == nil {
		right, err = o.types.Decimals.Operand(right)
	}
	if err != nil {
		return nil, err
	}
	if IsUntyped(left) != IsUntyped(right) {
		l, r, err := o.guessOperand(op, left, right)
		if err != nil {
			return nil, err
		}
		left, right = l, r
	}
	lt, rt := left.Type(), right.Type()
	switch {
	case !sqltype.IsNumber(lt) || !sqltype.IsNumber(rt):
	case sqltype.IsDecimal(lt) && sqltype.IsDecimal(rt):
	case sqltype.IsFloat(lt) || sqltype.IsFloat(rt), sqltype.IsInteger(lt) && sqltype.IsInteger(rt):
		common := sqltype.CommonNumeric(lt, rt)
		if arrow.TypeEqual(lt, rt) {
			common = lt
		}
		if left, err = o.types.Convert(left, common); err == nil {
			right, err = o.types.Convert(right, common)
		}
	default:
		left, right, err = o.decimals(left, right)
	}
	if err != nil {
		return nil, err
	}
	return o.types.Call(op, []planner.Expr{left, right}, location)
}

// guessOperand gives an untyped operand the type of the other operand, if the operator exists for those types.
// Otherwise it leaves the choice to the registry. What is added to a date or timestamp is an interval.
func (o *Operators) guessOperand(op string, left, right planner.Expr) (planner.Expr, planner.Expr, error) {
	known, guess := left, right
	if IsUntyped(left) {
		known, guess = right, left
	}
	dt := known.Type()
	if op == "+" && (dt.ID() == arrow.DATE32 || dt.ID() == arrow.TIMESTAMP) {
		dt = catalog.Interval
	}
	if sqltype.IsDecimal(dt) && IsUntypedParam(guess) && o.types.Decimals.OwnScales() {
		dt = coltype.Numeric
	}
	if _, err := exec.ResolveScalar(op, []arrow.DataType{dt, dt}); err != nil {
		return left, right, nil
	}
	settled, err := o.types.Infer(guess, dt)
	if err != nil {
		return nil, nil, err
	}
	if guess == left {
		return settled, right, nil
	}
	return left, settled, nil
}

// Concatenate applies ||. If one operand is text, the other is converted to text.
func (o *Operators) Concatenate(left, right planner.Expr, location int32) (planner.Expr, error) {
	operands := []planner.Expr{left, right}
	if left.Type().ID() == arrow.LIST || right.Type().ID() == arrow.LIST {
		return o.types.Call("||", operands, location)
	}
	if IsUntyped(left) || IsUntyped(right) || sqltype.IsText(left.Type()) || sqltype.IsText(right.Type()) {
		for i, e := range operands {
			other := operands[1-i]
			if IsUntyped(e) && !IsUntyped(other) && other.Type().ID() == arrow.BINARY {
				continue
			}
			if !IsUntyped(e) && (sqltype.IsText(e.Type()) && !pgtypes.IsCharacter(e.Type()) || e.Type().ID() == arrow.BINARY) {
				continue
			}
			converted, err := o.types.Convert(e, catalog.Text)
			if err != nil {
				return nil, err
			}
			operands[i] = converted
		}
	}
	l, r, err := o.InferOperands(operands[0], operands[1])
	if err != nil {
		return nil, err
	}
	return o.types.Call("||", []planner.Expr{l, r}, location)
}

// ListElement converts an element of an IN list to a literal of type dt. l is nil if
// there is no exact conversion. null reports a NULL element.
func (o *Operators) ListElement(e planner.Expr, dt arrow.DataType) (l *planner.Literal, null bool, err error) {
	if u, ok := o.types.DuckDB.numberBeside(e, dt).(*untyped); ok {
		if u.null {
			return nil, true, nil
		}
		if u.param > 0 {
			return nil, false, nil
		}
		settled, err := o.types.Infer(u, dt)
		if err != nil {
			return nil, false, err
		}
		e = settled
	}
	literal, ok := e.(*planner.Literal)
	if !ok || pgtypes.IsCharacter(dt) && IsVarchar(e.Type()) { // The VARCHAR needs trimming.
		return nil, false, nil
	}
	if literal.Value == nil {
		return nil, true, nil
	}
	same, ok := sqltype.ConvertExact(literal, dt)
	if !ok {
		return nil, false, nil
	}
	return same, false, nil
}
