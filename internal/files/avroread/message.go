package avroread

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// readConnect reads the attributes in which Kafka Connect gives the meaning and the default of a type.
func (n *node) readConnect(s map[string]any) {
	n.label, _ = s["connect.name"].(string)
	n.initial = s["connect.default"]
	parameters, _ := s["connect.parameters"].(map[string]any)
	n.sourceType, _ = parameters[SourceTypeParameter].(string)
}

// SourceTypeParameter is the parameter in which Debezium can name the type of the source's column.
const SourceTypeParameter = "__debezium.source.column.type"

// Schema is the schema of messages, each of which is one value without a container. It is safe for concurrent use.
type Schema struct {
	root  *node
	named map[string]*node
}

// ParseSchema parses the last of the texts. Each text may use the named types of those before it.
func ParseSchema(texts ...string) (*Schema, error) {
	p := &parser{named: map[string]*node{}, numerics: true, messages: true}
	s := &Schema{named: p.named}
	for _, text := range texts {
		var schema any
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber() // A default may have more digits than a float.
		err := decoder.Decode(&schema)
		if err != nil {
			return nil, fmt.Errorf("its schema is not JSON: %w", err)
		}
		s.root, err = p.parse(schema, "", 0)
		if err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Description describes the JSON that a Transcoder writes for a type.
type Description struct {
	Type       arrow.DataType          // of a scalar; otherwise JSONB
	Label      string                  // Kafka Connect's name for the type, or ""
	SourceType string                  // see SourceTypeParameter
	Fields     map[string]*Description // of a record
	Element    *Description            // of an array
	Wrapped    bool                    // a union whose values can be objects with a ValueMember
	// A field of a record has its former names, and its default as JSON, or nil.
	Aliases []string
	Default []byte
}

// evolution relates a field to other versions of its record.
type evolution struct {
	aliases []string
	initial any // the default, as encoding/json decodes it
}

func evolutionOf(field map[string]any) evolution {
	e := evolution{initial: field["default"]}
	aliases, _ := field["aliases"].([]any)
	for _, alias := range aliases {
		if name, ok := alias.(string); ok {
			e.aliases = append(e.aliases, name)
		}
	}
	return e
}

// Describe returns the description of a message.
func (s *Schema) Describe() *Description { return NewTranscoder(s).describe(s.root) }

func (t *Transcoder) describe(n *node) *Description {
	d := &Description{Type: catalog.JSONB, Label: n.label, SourceType: n.sourceType}
	switch {
	case n.kind == kindRecord:
		d.Fields = map[string]*Description{}
		for i, child := range n.children {
			field, initial := t.describe(child), n.evolution[i].initial
			if initial == nil {
				initial = child.initial
			}
			field.Aliases, field.Default = n.evolution[i].aliases, t.defaultJSON(child, initial)
			d.Fields[n.fieldName(i)] = field
		}
	case n.kind == kindList && !n.isMap():
		d.Element = t.describe(n.children[0])
	case n.kind == kindUnion:
		for i, tag := range t.types.tags(n) {
			d.Wrapped = d.Wrapped || tag != "" && t.types.resolve(n.children[i]).kind != kindRecord
		}
	case n.children == nil:
		d.Type = n.typ
	}
	return d
}

func (n *node) isMap() bool { return n.kind == kindList && n.name == "map" }

func (n *node) fieldName(i int) string { return n.typ.(*arrow.StructType).Field(i).Name }
