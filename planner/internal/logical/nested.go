package logical

import (
	"math"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/datum"
)

// The calls below evaluate a body for each element of an array. Like a let expression,
// they need no case in tree walks, and SQL text cannot name them. A body reads no columns.
const (
	// MapFunc takes an array, optionally an operand, and a body. It returns the array of the body's results.
	MapFunc = "map"
	// AnyFunc and AllFunc take an array, an operand and a boolean body. They combine the
	// body's results with OR and with AND.
	AnyFunc = "any"
	AllFunc = "all"
	// ElementFunc and OperandFunc take no arguments. They read the current element and
	// the operand of the innermost of these calls.
	ElementFunc = "element"
	OperandFunc = "operand"
)

// PivotCellFunc takes a list of distinct integers from 1 to MaxPivotCells, a list of as many values, and a constant. It
// returns the value at the position of the constant in the first list, or NULL.
// An optional fourth argument is a tag for PivotReadFunc.
const PivotCellFunc = "pivot cell"

// PivotReadFunc takes the number of a row's cell and two literals: the greatest number and a tag. It returns the
// number. The optimizer makes it NULL for the numbers that no call of PivotCellFunc with that tag reads.
// It has the same gate.
const PivotReadFunc = "pivot read"

// MaxPivotCells bounds the columns that one PIVOT computes.
const MaxPivotCells = 4096

// Parts returns the elements of a list or the fields of a struct. It returns nil for
// NULL and for other types.
func (e *Literal) Parts() []*Literal {
	packed, ok := e.Value.([]byte)
	if !ok || !coltype.IsNested(e.DataType) {
		return nil
	}
	v, err := datum.Unpack(e.DataType, packed, 1)
	if err != nil {
		return nil // the evaluator reports the malformed literal
	}
	var parts []*Literal
	for _, child := range v.Children {
		for i := range child.Len {
			parts = append(parts, &Literal{Value: datum.At(child, i), DataType: child.Type})
		}
	}
	return parts
}

// nestedString prints a list or struct as a constructor.
func (e *Literal) nestedString() string {
	var items []string
	for _, part := range e.Parts() {
		text := part.String()
		if f, ok := part.Value.(float64); ok && (math.IsNaN(f) || math.IsInf(f, 0) || f == 0 && math.Signbit(f)) {
			text = sqllex.QuoteString(text)
		}
		items = append(items, text)
	}
	if e.DataType.ID() == arrow.STRUCT {
		return "row(" + strings.Join(items, ", ") + ")"
	}
	return "array[" + strings.Join(items, ", ") + "]::" + catalog.TypeName(e.DataType)
}
