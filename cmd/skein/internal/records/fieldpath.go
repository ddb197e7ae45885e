package records

import (
	"fmt"
	"slices"
	"strings"

	"skein/internal/base/jsondoc"
)

// fieldPath finds a field that a flag names. Like a column, it also finds other spellings and renamed fields.
// A name with dots can stand for a field of a nested object, whose names must be exact.
type fieldPath struct {
	name   []byte
	parts  [][]byte
	parser jsondoc.Parser

	// columnOf returns the column of a field, or -1. It is nil if there is no table yet.
	columnOf func(name string) int
	matches  map[string]bool
	// renamed is a new name that only an alias has shown, or "". Nothing but this process remembers it.
	renamed string
}

func newFieldPath(name string) *fieldPath {
	p := &fieldPath{name: []byte(name), matches: map[string]bool{}}
	for part := range strings.SplitSeq(name, ".") {
		p.parts = append(p.parts, []byte(part))
	}
	return p
}

// in returns the field of an object. It is valid until the next call.
func (p *fieldPath) in(object document) document {
	if exact := object.field(p.name); exact.Exists() || !object.is(jsondoc.Object) {
		return exact
	}
	if len(p.parts) > 1 {
		return p.nestedIn(object)
	}
	for key := object.First(); key.Exists(); key = key.NextKey() {
		name := plainText(key)
		field := document{key.Next(), object.typ.Field(name)}
		if p.isNamed(name) {
			return field
		}
		if field.typ != nil && slices.ContainsFunc(field.typ.Aliases, func(alias string) bool { return p.isNamed([]byte(alias)) }) {
			p.learn(string(name))
			return field
		}
	}
	return document{}
}

func (p *fieldPath) nestedIn(object document) document {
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

func (p *fieldPath) column() int {
	if p.columnOf == nil {
		return -1
	}
	return p.columnOf(string(p.name))
}

// isNamed reports whether a name stands for the field.
func (p *fieldPath) isNamed(name []byte) bool {
	matches, known := p.matches[string(name)]
	if known {
		return matches
	}
	if at := p.column(); at >= 0 {
		matches = p.columnOf(string(name)) == at
	} else {
		matches = plainName(string(name)) == plainName(string(p.name))
	}
	if len(p.matches) < maxCachedNames && len(name) <= maxCachedNameBytes {
		p.matches[string(name)] = matches
	}
	return matches
}

// learn takes a new name of the field.
func (p *fieldPath) learn(name string) {
	p.matches[name] = true
	if p.column() < 0 { // Otherwise the column's note keeps it.
		p.renamed = name
	}
}

// notice returns a warning, or "".
func (p *fieldPath) notice() string {
	if p.renamed == "" {
		return ""
	}
	return fmt.Sprintf("the field %q of a flag was renamed to %.100q; give the flag that name before a schema drops the alias", p.name, p.renamed)
}

// fieldPaths returns the fields that the flags name.
func (b *rowBuilder) fieldPaths() (all []*fieldPath) {
	for _, c := range b.events.deletions {
		all = append(all, c.field)
	}
	if b.versions != nil && b.versions.field != nil {
		all = append(all, b.versions.field)
	}
	return all
}
