// Package assign converts data from outside, such as an ingest or a file, to the types of
// a table's columns. It refuses conversions that lose information, but rounds floats as
// INSERT does.
package assign

import (
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/eval"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/scalar/dateorder"
	"skein/internal/types/coltype"
	"skein/internal/types/numericconv"
	"skein/planner"
	"skein/sql"
	"skein/sqlstate"
)

// Cast converts vectors of one type to another. It is not safe for concurrent use.
type Cast struct {
	from  arrow.DataType // after numericconv.Trim
	to    arrow.DataType
	value *eval.Evaluator
	lossy *eval.Evaluator // true where the conversion lost something; nil if it cannot
}

// NewCast returns the conversion between two public types for a column. Values without a
// time zone are read in zone.
func NewCast(column string, from, to arrow.DataType, zone string) (*Cast, error) {
	from = numericconv.TrimmedType(from, to)
	in := &planner.Column{Name: column, DataType: from, Null: true}
	schema := arrow.NewSchema([]arrow.Field{{Name: column, Type: from, Nullable: true}}, nil)
	c := &Cast{from: from, to: to}
	var value planner.Expr = in
	var err error
	switch isText := from.ID() == arrow.STRING; {
	case arrow.TypeEqual(from, to):
	case coltype.IsJSON(to) && !isText && from.ID() != arrow.BINARY:
		value = &planner.Call{Func: "to_" + to.String(), Args: []planner.Expr{in}, DataType: to, Null: true}
	case AsJSON(in, to) != nil:
		value = AsJSON(in, to)
	case !casts.CanCast(from, to, true), !sameFields(from, to):
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "column %q is of type %s but the data sent is of type %s",
			column, catalog.TypeName(to), catalog.TypeName(from)).WithHint("Convert the column before sending it.")
	default:
		value = sql.CastIn(zone, in, to)
		// Parsing text loses nothing. For other types, casting back must give the value.
		leaf, _ := coltype.Leaf(from)
		unchecked := isText || arrow.IsFloating(from.ID()) || coltype.HasJSON(to) || coltype.HasJSON(from)
		unchecked = unchecked || coltype.HasPacked(to) && !coltype.HasPacked(from) // An address or a timetz has several spellings.
		unchecked = unchecked || arrow.TypeEqual(from, dateorder.AsTexts(to))      // So has a date.
		if !unchecked && !takesAsNumeric(to, leaf) && casts.CanCast(to, from, true) {
			c.lossy, err = eval.Compile(&planner.Call{
				Func: "is distinct from", Args: []planner.Expr{in, sql.CastIn(zone, value, from)}, DataType: catalog.Boolean,
			}, schema)
		}
	}
	if err == nil {
		c.value, err = eval.Compile(value, schema)
	}
	if err != nil {
		return nil, fmt.Errorf("converting column %q: %w", column, err)
	}
	return c, nil
}

// takesAsNumeric reports whether to is a numeric, or an array of those, whose elements need no check for loss.
func takesAsNumeric(to, element arrow.DataType) bool {
	leaf, _ := coltype.Leaf(to)
	t, ok := leaf.(*coltype.NumericType)
	return ok && (t.Precision == 0 || element.ID() == arrow.STRING || arrow.IsFloating(element.ID()))
}

// sameFields reports whether the structs in two types have the same names, in any order. A
// cast would pair other fields by position.
func sameFields(a, b arrow.DataType) bool {
	if !coltype.IsNested(a) || !coltype.IsNested(b) {
		return true
	}
	if s, ok := a.(*arrow.StructType); ok {
		partners, _ := coltype.PairParts(a, b)
		for i, at := range partners {
			if !strings.EqualFold(s.Field(i).Name, b.(*arrow.StructType).Field(at).Name) {
				return false
			}
		}
	}
	return coltype.PartsMatch(a, b, sameFields)
}

// Apply converts the rows of v that sel lists, or all rows if sel is nil. The result has
// the length of v, and is valid until the next call.
func (c *Cast) Apply(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
	v, err := numericconv.Trim(v, c.from)
	if err != nil {
		return nil, err
	}
	in := &columnar.Batch{Cols: []*columnar.Vector{v}, Len: v.Len, Sel: sel}
	out, err := c.value.Eval(in)
	if err != nil || c.lossy == nil {
		return out, err
	}
	rows, err := c.lossy.Filter(in, nil)
	if err != nil || len(rows) == 0 {
		return out, err
	}
	value := "a value"
	if text, ok := casts.FormatValue(nil, v, int(rows[0])); ok {
		value = "value " + string(text)
	}
	return nil, sqlstate.New(sqlstate.NumericOutOfRange, "%s does not fit type %s without loss", value, catalog.TypeName(c.to))
}

// Salvage runs a conversion such as Cast.Apply on all rows of v. If that fails, it calls
// fail for each row that cannot be converted, and converts the others. It returns nil once
// fail has returned false.
func Salvage(convert func(*columnar.Vector, []int32) (*columnar.Vector, error), v *columnar.Vector, fail func(row int, err error) bool) *columnar.Vector {
	out, err := convert(v, nil)
	if err == nil {
		return out
	}
	good := make([]int32, 0, v.Len)
	var one *columnar.Vector
	for row := range v.Len {
		one = columnar.Gather(v, []int32{int32(row)}, one)
		if _, err := convert(one, nil); err == nil {
			good = append(good, int32(row))
		} else if !fail(row, err) {
			return nil
		}
	}
	if out, err = convert(v, good); err == nil {
		return out
	}
	for _, row := range good { // they fail only together, by a limit of size
		if !fail(int(row), err) {
			break
		}
	}
	return nil
}
