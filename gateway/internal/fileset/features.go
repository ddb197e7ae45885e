package fileset

import (
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/reader"
)

// withFeatures adds the metadata by which a schema tells the binder that reading the files needs a gate. The keys are
// described at bind.FileCatalog.
func withFeatures(schema *arrow.Schema, data *reader.Dataset, o *options) *arrow.Schema {
	features := map[string]string{}
	if slices.ContainsFunc(data.Layouts, func(l *reader.Layout) bool { return l.Variants }) {
		features["variants"] = ""
	}
	if o.hasJSONRowOptions() || slices.ContainsFunc(data.Layouts, func(l *reader.Layout) bool { return l.Rows != reader.Objects }) {
		features["json_values"] = ""
	}
	return arrow.NewSchema(schema.Fields(), new(arrow.MetadataFrom(features)))
}
