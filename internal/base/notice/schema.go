package notice

import (
	"encoding/json"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
)

// Key is the key of the schema metadata that holds notices, as a JSON array of strings.
const Key = "skein.notices"

// Attach returns the fields of a schema with notices as their only metadata.
func Attach(schema *arrow.Schema, texts []string) *arrow.Schema {
	var encoded strings.Builder
	e := json.NewEncoder(&encoded)
	e.SetEscapeHTML(false)
	_ = e.Encode(append([]string{}, texts...)) // Strings always encode.
	return arrow.NewSchema(schema.Fields(), new(arrow.NewMetadata([]string{Key}, []string{strings.TrimSpace(encoded.String())})))
}

// Of returns the notices of a schema. It cleans and bounds them, whoever has sent them.
func Of(schema *arrow.Schema) []string {
	var texts []string
	if encoded, ok := schema.Metadata().GetValue(Key); ok && json.Unmarshal([]byte(encoded), &texts) != nil {
		texts = []string{encoded}
	}
	return new(List).Add(texts...)
}

// Merge returns the notices of a FlightInfo, and those that the schema of its row stream adds.
func Merge(announced []string, stream *arrow.Schema) []string {
	var all List
	all.Add(announced...)
	all.Add(Of(stream)...)
	return all.All()
}
