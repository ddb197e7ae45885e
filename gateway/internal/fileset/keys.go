package fileset

import (
	"maps"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/reader"
	"skein/internal/types/arrowtype"
)

// maxKeyDigits is the greatest number of digits that always fits a BIGINT.
const maxKeyDigits = 18

// markedSchema returns the schema of a dataset for the binder. A text column that comes only
// from folders such as month=09 has the metadata key "digits". The key "arrow_type" has the catalog.Column.ArrowType of a
// uint64, an inferred TIME or a nested value, and "irregular_times" marks a TIME whose values have several formats. "by_lines" marks the
// columns of files that are read by lines.
// The keys "date_order", "number_doubt" and "zone_doubt" have those reader.ColumnDetails.
func markedSchema(data *reader.Dataset) *arrow.Schema {
	fields := data.Schema.Fields()
	for i, f := range fields {
		other := func(l *reader.Layout) bool {
			value := l.Columns[i].Partition
			return l.Columns[i].Field >= 0 || value != nil && (*value == "" || len(*value) > maxKeyDigits || strings.Trim(*value, "0123456789") != "")
		}
		if f.Type.ID() == arrow.STRING && !slices.ContainsFunc(data.Layouts, other) {
			fields[i].Metadata = arrow.MetadataFrom(map[string]string{"digits": ""})
		}
	}
	byLines := slices.ContainsFunc(data.Layouts, (*reader.Layout).ByLines)
	for i, d := range data.Details {
		marks := map[string]string{}
		if d.Uint64 {
			marks["arrow_type"] = arrowtype.Uint64
		} else if d.TimeFormat != "" {
			marks["arrow_type"] = arrowtype.Text{TimeFormat: d.TimeFormat}.Remembered()
		} else if !d.Shape.IsZero() {
			marks["arrow_type"] = d.Shape.Remembered()
		}
		if d.IrregularTimes {
			marks["irregular_times"] = ""
		}
		for key, value := range map[string]string{"date_order": d.DateOrder, "number_doubt": d.Doubts.Number, "zone_doubt": d.Doubts.Zone} {
			if value != "" {
				marks[key] = value
			}
		}
		if byLines {
			marks["by_lines"] = ""
		}
		if len(marks) > 0 {
			maps.Copy(marks, fields[i].Metadata.ToMap())
			fields[i].Metadata = arrow.MetadataFrom(marks)
		}
	}
	return arrow.NewSchema(fields, nil)
}
