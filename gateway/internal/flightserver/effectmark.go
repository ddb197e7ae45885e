package flightserver

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/gateway/internal/compiler"
)

// effectKey is in the metadata of a prepared statement's result if the statement runs before its rows are fetched.
const effectKey = "skein.has_effect"

// markEffect tells a client that it must neither defer nor repeat a statement. The text does not show that, because a
// view or a function can hide the effect.
func markEffect(schema *arrow.Schema, stmt *compiler.Statement) *arrow.Schema {
	if stmt.Result == nil || stmt.IsQuery && !stmt.HasEffect {
		return schema
	}
	marked := schema.Metadata().ToMap()
	marked[effectKey] = "true"
	return arrow.NewSchema(schema.Fields(), new(arrow.MetadataFrom(marked)))
}
