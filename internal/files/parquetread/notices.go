package parquetread

import (
	"encoding/json"
	"fmt"
	"slices"

	"skein/catalog"
)

// geoKey names the footer entry of GeoParquet, which lists the columns that hold geometries.
const geoKey = "geo"

// Notices names the columns whose logical type has no SQL type, so that they are read as they are stored.
func (f *File) Notices() []string {
	var geo struct {
		Columns map[string]struct{ Encoding string }
	}
	_ = json.Unmarshal(f.keyValues[geoKey], &geo) // Without a valid entry, it has no columns.
	notices := slices.Clone(f.notices)
	for _, l := range f.leaves {
		var what string
		switch declared := l.element.declared; {
		case declared == logicalGeometry, declared == logicalGeography, geo.Columns[l.path].Encoding == "WKB":
			what = "geometries in the format WKB"
		case declared == logicalBSON:
			what = "BSON documents"
		case l.ignoresAnnotation:
			what = "a logical type that is unknown or does not fit its values"
		default:
			continue
		}
		notices = append(notices, fmt.Sprintf("column %q has %s, and is read as %s", l.path, what, catalog.TypeName(l.typ)))
	}
	return notices
}
