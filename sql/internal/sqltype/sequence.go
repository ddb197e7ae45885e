package sqltype

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// PlainSequence returns the default options of a sequence of an integer type.
func PlainSequence(dt arrow.DataType) catalog.SequenceOptions {
	o := catalog.SequenceOptions{Bits: dt.(arrow.FixedWidthDataType).BitWidth(), Start: 1, Increment: 1, Min: 1, Cache: 1}
	_, o.Max = o.TypeRange()
	return o
}
