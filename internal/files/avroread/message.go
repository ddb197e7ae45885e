package avroread

import (
	"encoding/json"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// labelKey is the attribute in which Kafka Connect names the meaning of a type.
const labelKey = "connect.name"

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
		err := json.Unmarshal([]byte(text), &schema)
		if err != nil {
			return nil, fmt.Errorf("its schema is not JSON: %w", err)
		}
		if s.root, err = p.parse(schema, "", 0); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// Description describes the JSON that a Transcoder writes for a type.
type Description struct {
	Type      arrow.DataType          // of a scalar; otherwise JSONB
	Label     string                  // Kafka Connect's name for the type, or ""
	Fields    map[string]*Description // of a record
	Element   *Description            // of an array
	Evolution                         // of a record's field
}

// Evolution relates a field to other versions of its record.
type Evolution struct {
	Aliases []string
	Default any // as encoding/json decodes it
}

func evolutionOf(field map[string]any) Evolution {
	e := Evolution{Default: field["default"]}
	aliases, _ := field["aliases"].([]any)
	for _, alias := range aliases {
		if name, ok := alias.(string); ok {
			e.Aliases = append(e.Aliases, name)
		}
	}
	return e
}

// Describe returns the description of a message.
func (s *Schema) Describe() *Description { return describe(s.root) }

func describe(n *node) *Description {
	d := &Description{Type: catalog.JSONB, Label: n.label}
	switch {
	case n.kind == kindRecord:
		d.Fields = map[string]*Description{}
		for i, child := range n.children {
			field := describe(child)
			d.Fields[n.fieldName(i)], field.Evolution = field, n.evolution[i]
		}
	case n.kind == kindList && !n.isMap():
		d.Element = describe(n.children[0])
	case n.children == nil:
		d.Type = n.typ
	}
	return d
}

func (n *node) isMap() bool { return n.kind == kindList && n.name == "map" }

func (n *node) fieldName(i int) string { return n.typ.(*arrow.StructType).Field(i).Name }
