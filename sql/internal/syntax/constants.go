package syntax

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// TrackConstants makes the Reporter remember the types of the statement's strings from now on.
// A definition needs them to mark its enum constants.
func (r *Reporter) TrackConstants() {
	if r.constants == nil {
		r.constants = map[int]arrow.DataType{}
	}
}

// NoteConstant records that the string at a location is read as a type.
func (r *Reporter) NoteConstant(location int32, dt arrow.DataType) {
	if r.constants == nil || location < 0 {
		return
	}
	offset := r.stmt.Offset(location)
	if known, ok := r.constants[offset]; ok && !arrow.TypeEqual(known, dt) {
		dt = arrow.Null
	}
	r.constants[offset] = dt
}

// EnumConstant returns the enum type of the string at an offset of the text, and its dimensions if the string is an
// array. It returns nil if the string has any other use.
func (r *Reporter) EnumConstant(offset int) (_ *coltype.EnumType, dims int) {
	dt, ok := r.constants[offset]
	if !ok {
		return nil, 0
	}
	leaf, dims := coltype.Leaf(dt)
	enum, _ := leaf.(*coltype.EnumType)
	return enum, dims
}
