package pgcodec

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/scalar/casts"
	"skein/internal/exec/shapefit"
	"skein/internal/types/arrowtype"
	"skein/sql/bind"
)

// inferredParser returns the type in which a client sends a column of which shapefit.IsInferred holds, and the conversion of
// its decoded values. The client gets the documents of such a column as JSON, and may send any JSON or text back.
func inferredParser(column *catalog.Column, binary bool, style Style) (arrow.DataType, casts.Conversion, error) {
	shape := arrowtype.ShapeOf(column.ArrowType)
	hasDocuments, stored := shape.Has(arrowtype.Shape.IsDocument), newParser(column.Type, style)
	if binary && !hasDocuments { // The client gets nested times as such.
		return column.Type, stored.convert, nil
	}
	sent := newParser(shapefit.ReleasedType(column.Type, shape), style)
	checked, err := bind.InferredConversion(style.zone().String(), sent.to, column)
	mayBeDump := hasDocuments && !binary // It has the stored arrays.
	return sent.to, func(v *columnar.Vector, _ []int32) (*columnar.Vector, error) {
		if mayBeDump {
			if out, err := stored.parse(v); err == nil {
				return out, nil
			}
		}
		v, err := sent.parse(v)
		if err != nil {
			return nil, err
		}
		return checked(v, nil)
	}, err
}
