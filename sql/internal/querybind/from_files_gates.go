package querybind

import (
	"regexp"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/base/compat"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
)

var flatFile = regexp.MustCompile(`(?i)\.(csv|tsv|xlsx)(\.gz|\.zst)?$`)

// expectsFlatRows reports whether the files are read as ones without nested values. A definition goes by their names, so
// that one over a CSV file records no later version.
func (b *FileBinder) expectsFlatRows(r bindenv.FileRequest) bool {
	if isDefinition := b.Semantics.Version() != 0; r.Format != "auto" || !isDefinition {
		return r.Format == "csv" || r.Format == "xlsx"
	}
	namesFormat := slices.ContainsFunc(r.Options, func(o bindenv.FileOption) bool { return o.Name == "format" })
	return !namesFormat && !slices.ContainsFunc(r.Paths, func(path string) bool { return !flatFile.MatchString(path) })
}

// readsVariants reports whether variants are read as JSON. An older definition keeps the struct that stores them in
// a Parquet file. It could not read those of a lake table.
func (b *FileBinder) readsVariants(r bindenv.FileRequest) bool {
	// Only files with variants make a definition record its version, so a copy of the reporter takes this question.
	trial := *b.Reporter
	return b.IsOpen(compat.Variants) && (isLake(r) || trial.FollowsVersion(compat.Variants))
}

// lakeVariants returns the shape of a column of a lake table, in which only variants have the type JSON.
func lakeVariants(dt arrow.DataType) arrowtype.Shape {
	if coltype.IsJSON(dt) {
		return arrowtype.Shape{Variant: true}
	}
	var parts []arrowtype.Shape
	for _, part := range coltype.Parts(dt) {
		parts = append(parts, lakeVariants(part))
	}
	return arrowtype.Nested(parts...)
}

// gateFeatures passes the gates that the metadata of the files' schema names.
func (b *FileBinder) gateFeatures(schema *arrow.Schema, location int32) error {
	if schema.Metadata().FindKey("variants") >= 0 {
		b.FollowsVersion(compat.Variants)
	}
	if schema.Metadata().FindKey("json_values") >= 0 {
		return syntax.RequireGate(b.Reporter, compat.TextFileOptions, location, "reading JSON rows other than objects")
	}
	return nil
}
