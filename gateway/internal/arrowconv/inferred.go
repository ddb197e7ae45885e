package arrowconv

import (
	"bytes"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/exec/assign"
	"skein/internal/exec/scalar/casts"
	"skein/internal/files/reader"
	"skein/internal/types/coltype"
	"skein/sql/bind"
)

// toInferred returns the conversion of a field for a column of which shapefit.IsInferred holds.
func toInferred(column *catalog.Column, sent arrow.Field, from arrow.DataType, zone string) (casts.Conversion, error) {
	checked, err := bind.InferredConversion(zone, from, column)
	mayBeStored := coltype.HasJSON(column.Type) && arrow.TypeEqual(from, coltype.StorageType(column.Type))
	if err != nil || !mayBeStored {
		return checked, err
	}
	// A client that has read the column sends the JSON within it as text. As in COPY FROM, other texts are strings, and so are
	// those like "12" that nothing shows to be JSON.
	isDeclared := coltype.HasJSON(reader.DeclaredType(sent))
	stored, err := assign.NewCast(column.Name, from, column.Type, zone)
	if err != nil {
		return nil, err
	}
	return func(v *columnar.Vector, sel []int32) (*columnar.Vector, error) {
		if isDeclared || showsJSON(v, column.Type) {
			if out, err := stored.Apply(v, sel); err == nil || isDeclared {
				return out, err
			}
		}
		return checked(v, sel)
	}, nil
}

// showsJSON reports whether some text that a type takes as JSON begins as an object, an array or a string does.
func showsJSON(v *columnar.Vector, dt arrow.DataType) bool {
	if coltype.IsJSON(dt) {
		for row := range v.Len {
			if !v.IsNull(row) && bytes.IndexAny(v.BytesAt(row), `{["`) == 0 {
				return true
			}
		}
	}
	parts := coltype.Parts(dt)
	for i := range min(len(parts), len(v.Children)) {
		if showsJSON(v.Children[i], parts[i]) {
			return true
		}
	}
	return false
}
