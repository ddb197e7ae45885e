package records

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"skein/internal/base/jsondoc"
)

// fieldPath finds a field that a flag names. A name with dots can also stand for a field of a nested object.
type fieldPath struct {
	name   []byte
	parts  [][]byte
	parser jsondoc.Parser
}

func newFieldPath(name string) *fieldPath {
	p := &fieldPath{name: []byte(name)}
	for part := range strings.SplitSeq(name, ".") {
		p.parts = append(p.parts, []byte(part))
	}
	return p
}

// in returns the field of an object. It is valid until the next call.
func (p *fieldPath) in(object document) document {
	if exact := object.field(p.name); exact.Exists() || len(p.parts) == 1 {
		return exact
	}
	outer := object.field(p.parts[0])
	if !outer.is(jsondoc.Object) {
		return document{}
	}
	indexed, err := p.parser.ParseLevels(outer.Raw(), len(p.parts)-1)
	if err != nil { // It has more members than an index can hold.
		return document{}
	}
	found := document{indexed, outer.typ}
	for _, part := range p.parts[1:] {
		found = found.field(part)
	}
	return found
}

// deleteCondition is one value of --delete-when.
type deleteCondition struct {
	field *fieldPath
	value string
	// isMarker says that the field only tells deletions from rows, because the condition names no value.
	isMarker bool
}

// deleteConditions find the rows that stand for deletions.
type deleteConditions []deleteCondition

func parseDeleteConditions(texts []string) (all deleteConditions) {
	for _, text := range texts {
		name, value, hasValue := strings.Cut(text, "=")
		all = append(all, deleteCondition{field: newFieldPath(name), value: value, isMarker: !hasValue})
	}
	return all
}

func (o *Options) checkDeleteWhen() error {
	for i, c := range parseDeleteConditions(o.DeleteWhen) {
		if !o.upserts() {
			return errors.New("--delete-when needs --upsert or --debezium")
		}
		if len(c.field.name) == 0 {
			return fmt.Errorf("--delete-when must be FIELD or FIELD=VALUE, not %q", o.DeleteWhen[i])
		}
	}
	return nil
}

// match reports whether a row meets any of the conditions.
func (all deleteConditions) match(row document) bool {
	return slices.ContainsFunc(all, func(c deleteCondition) bool {
		field := c.field.in(row)
		if field.isNull() {
			return false
		}
		text := plainText(field.Value)
		if c.isMarker {
			return strings.EqualFold(string(text), "true") || string(text) == "1"
		}
		return string(text) == c.value
	})
}

// isMarker reports whether a field needs no column, because it has the same meaning in all stored rows.
func (all deleteConditions) isMarker(name string) bool {
	return slices.ContainsFunc(all, func(c deleteCondition) bool { return c.isMarker && string(c.field.name) == name })
}
