package assign

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
	"skein/internal/base/errtext"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/internal/types/numericconv"
	"skein/sqlstate"
)

// Import returns an untrusted array as a vector of a physical type. It refuses damaged
// arrays and values that the SQL type cannot hold. The vector may share the array's memory.
func Import(arr arrow.Array, physical arrow.DataType) (*columnar.Vector, error) {
	if err := columnar.Validate(arr); err != nil {
		code := sqlstate.ProtocolViolation
		if errtext.IsInvalidUTF8(err) { // Validate checks the text inside other layouts
			code = sqlstate.InvalidByteSequence
		}
		return nil, sqlstate.New(code, "the data sent is damaged: %w", err)
	}
	v, err := columnar.FromArrow(numericconv.EncodeWide(arr, physical), physical)
	if err != nil {
		return nil, err
	}
	return v, checkValues(v)
}

func checkValues(v *columnar.Vector) error {
	for _, c := range v.Children {
		if err := checkValues(c); err != nil {
			return err
		}
	}
	if v.Type.ID() == arrow.TIME64 {
		return columnar.CheckTime(v)
	}
	if coltype.IsNumeric(v.Type) {
		return checkNumerics(v)
	}
	return columnar.CheckUTF8(v)
}

func checkNumerics(v *columnar.Vector) error {
	for row := range v.Len {
		if !v.IsNull(row) && !numeric.Valid(v.BytesAt(row)) {
			return sqlstate.New(sqlstate.InvalidBinary, "the data sent is damaged: row %d has no valid numeric", row)
		}
	}
	return nil
}
