// Package coltype describes the layout and the ordering of each column type.
//
// Code that stores, hashes, compares or sorts values switches on the type's
// Layout and never lists Arrow types. A new type with an existing layout
// therefore needs one row in the table of this package. Casts, text formats and
// functions depend on a type's meaning and are not described here.
package coltype

import (
	"bytes"
	"cmp"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/jsondoc"
	"skein/internal/types/numeric"
)

// Layout is the representation of values in a vector. Types with the same
// layout share their ordering, key encoding and storage encoding. JSONB and numeric are the
// exceptions: they are stored as Bytes but compared by value.
type Layout uint8

// The layouts. Numbers are little-endian.
const (
	None       Layout = iota // the null type, and types that vectors cannot hold
	Bool                     // one byte, 0 or 1
	Int16                    // a signed integer
	Int32                    // a signed integer
	Int64                    // a signed integer
	Int128                   // a signed integer, low word first
	Float32                  // IEEE 754, ordered by FloatKey
	Float64                  // IEEE 754, ordered by FloatKey
	Interval                 // months, days and nanoseconds, ordered by IntervalKey
	FixedBytes               // bytes of one length, in lexicographic order
	Bytes                    // offsets and bytes, or a dictionary, in lexicographic order
	List                     // offsets into one child vector
	Struct                   // one child vector per field
)

// Descriptor holds the layout and the ordering of a physical type.
type Descriptor struct {
	Layout Layout
	// Width is the size of a value in bytes. It is 0 if the size varies.
	Width int
	// Compare orders two non-null values, given as their bytes in a vector. It is
	// nil for nested types. Vectorized kernels and key encodings must agree with it.
	Compare func(a, b []byte) int
}

var (
	compareInt32 = compareAs(cmp.Compare[int32])
	compareInt64 = compareAs(cmp.Compare[int64])
)

// descriptors is indexed by Arrow type id. The layout of a released type is
// part of the disk format and must not change.
var descriptors = [256]Descriptor{
	arrow.BOOL:                    {Bool, 1, bytes.Compare},
	arrow.INT16:                   {Int16, 2, compareAs(cmp.Compare[int16])},
	arrow.INT32:                   {Int32, 4, compareInt32},
	arrow.DATE32:                  {Int32, 4, compareInt32},
	arrow.INT64:                   {Int64, 8, compareInt64},
	arrow.TIME64:                  {Int64, 8, compareInt64},
	arrow.TIMESTAMP:               {Int64, 8, compareInt64},
	arrow.DECIMAL64:               {Int64, 8, compareInt64},
	arrow.DECIMAL128:              {Int128, 16, compareAs(CompareInt128)},
	arrow.FLOAT32:                 {Float32, 4, compareAs(CompareFloats[float32])},
	arrow.FLOAT64:                 {Float64, 8, compareAs(CompareFloats[float64])},
	arrow.INTERVAL_MONTH_DAY_NANO: {Interval, 16, compareAs(CompareIntervals)},
	arrow.FIXED_SIZE_BINARY:       {FixedBytes, 0, bytes.Compare}, // Of fills in the width
	arrow.STRING:                  {Bytes, 0, bytes.Compare},
	arrow.BINARY:                  {Bytes, 0, bytes.Compare},
	arrow.EXTENSION:               {Bytes, 0, bytes.Compare}, // JSON, enums, packed types, numeric; Of fills in the orders by value
	arrow.LIST:                    {Layout: List},
	arrow.STRUCT:                  {Layout: Struct},
}

// Of returns the descriptor of a physical type.
func Of(dt arrow.DataType) Descriptor {
	d := descriptors[uint8(dt.ID())]
	if d.Layout == FixedBytes {
		d.Width = dt.(*arrow.FixedSizeBinaryType).ByteWidth
	}
	if dt == JSONB {
		d.Compare = jsondoc.Compare
	} else if IsNumeric(dt) {
		d.Compare = numeric.Compare
	}
	return d
}

// LayoutOf returns the layout of a physical type.
func LayoutOf(dt arrow.DataType) Layout { return descriptors[uint8(dt.ID())].Layout }
