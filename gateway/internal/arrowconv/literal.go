package arrowconv

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/exec"
	"skein/planner"
)

// LiteralAt reads one value of a physical vector as a literal of the public type
// dt. It is too slow for bulk data.
func LiteralAt(v *columnar.Vector, row int, dt arrow.DataType) (*planner.Literal, error) {
	if v.Type.ID() == arrow.NULL || v.IsNull(row) {
		return &planner.Literal{DataType: dt}, nil
	}
	lit, err := exec.LiteralAt(v, row)
	if err != nil {
		return nil, err
	}
	lit.DataType = dt
	return lit, nil
}
