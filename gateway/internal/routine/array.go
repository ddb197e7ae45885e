package routine

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/datum"
)

// withElement returns an array of scalars with one element replaced, or appended at its end. It works on the packed form, which
// is far faster than a formula in a loop that fills an array. It reports false for any other change.
func withElement(array, index, element value) (_ value, done bool) {
	list, isList := array.DataType.(*arrow.ListType)
	packed, isSet := array.Value.([]byte)
	position, hasPosition := index.Value.(int64)
	if !isList || !isSet || !hasPosition || arrow.IsNested(list.Elem().ID()) || !sameType(list.Elem(), element.DataType) {
		return value{}, false
	}
	if position < 1 || position > int64(datum.Len(packed))+1 {
		return value{}, false
	}
	packedElement, err := element.pack(nil)
	if err != nil { // The formula reports it.
		return value{}, false
	}
	return valueOf(datum.WithScalar(packed, int(position-1), packedElement), array.DataType), true
}
