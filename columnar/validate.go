package columnar

import (
	"fmt"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/memory"
)

// Validate checks an untrusted array before FromArrow may read it: its buffers must be long enough, and its offsets,
// indices and run ends in range. For the layouts that allow it, checking UTF-8 is left to CheckUTF8.
func Validate(arr arrow.Array) error {
	switch a := arr.(type) {
	case array.ExtensionArray:
		return Validate(a.Storage())
	case *array.Null:
		return nil // it has no buffers, which arrow-go's validation rejects
	case *array.Dictionary:
		if err := array.Validate(a); err != nil {
			return err
		}
		return Validate(a.Dictionary()) // FromArrow checks the indices
	case *array.String:
		if err := array.Validate(a); err != nil || a.Len() == 0 {
			return err
		}
		return validateOffsets(a.ValueOffsets())
	case *array.LargeString:
		if err := array.Validate(a); err != nil || a.Len() == 0 {
			return err
		}
		return validateOffsets(a.ValueOffsets())
	}
	if data, changed := addNullBitmaps(arr.Data()); changed {
		defer data.Release()
		arr = array.MakeFromData(data)
		defer arr.Release()
	}
	return array.ValidateFull(arr)
}

// addNullBitmaps adds a validity buffer to nested arrays of type null. The Arrow format has none for them, but
// arrow-go's validation requires one. If the data changed, the caller releases the result.
func addNullBitmaps(data arrow.ArrayData) (_ arrow.ArrayData, changed bool) {
	if data.DataType().ID() == arrow.NULL {
		return array.NewData(arrow.Null, data.Len(), []*memory.Buffer{nil}, nil, data.Len(), 0), true
	}
	children := slices.Clone(data.Children())
	for i, c := range children {
		if spelled, ok := addNullBitmaps(c); ok {
			defer spelled.Release()
			children[i], changed = spelled, true
		}
	}
	if !changed {
		return data, false
	}
	return array.NewData(data.DataType(), data.Len(), data.Buffers(), children, data.NullN(), data.Offset()), true
}

// validateOffsets checks the inner offsets. Arrow's basic validation checks only the first and the last.
func validateOffsets[T int32 | int64](offsets []T) error {
	if offsets[0] < 0 {
		return fmt.Errorf("the first text starts at byte %d", offsets[0])
	}
	for i := 1; i < len(offsets); i++ {
		if offsets[i] < offsets[i-1] {
			return fmt.Errorf("text %d starts at byte %d and ends at byte %d", i-1, offsets[i-1], offsets[i])
		}
	}
	return nil
}
