package duckfn

import (
	"bytes"
	"encoding/json"
	"strconv"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/base/jsondoc"
	"skein/internal/exec/kernel"
	"skein/internal/exec/scalar"
	"skein/sqlstate"
)

func init() {
	overload := scalar.GrowingForm(jsonStructure, scalar.JSON)
	overload.Result = scalar.Returns(catalog.JSON)
	scalar.Register(&scalar.Function{Name: Prefix + "json_structure", Internal: true, Gate: compat.Functions7, Overloads: []scalar.Overload{overload},
		Doc: "A document in which the name of a type stands for each value, and one element for all those of an array."})
}

// The kinds of a structure that are not the names of scalar types.
const (
	nullKind   = ""
	mixedKind  = "JSON"
	arrayKind  = "["
	objectKind = "{"
)

// numberKinds ranks the types of numbers. Each holds the values of those with a lower rank.
var numberKinds = map[string]int{"UBIGINT": 1, "BIGINT": 1, "HUGEINT": 2, "DOUBLE": 3}

// structure describes all values at one place of a document.
type structure struct {
	kind    string
	element *structure
	names   []string // of the members, in the order of their first appearance
	members map[string]*structure
}

// structureBytes is the memory that a structure may need for each byte of its document.
const structureBytes = 32

func jsonStructure(f *kernel.Frame, dst []byte, i int) ([]byte, error) {
	doc := f.Args[0].BytesAt(i)
	if err := f.ReserveUpTo(structureBytes * len(doc)); err != nil {
		return dst, err
	}
	decoder := json.NewDecoder(bytes.NewReader(doc))
	decoder.UseNumber()
	var root structure
	if err := root.add(f, decoder); err != nil {
		return dst, err
	}
	return root.appendTo(dst), nil
}

// add reads one value.
func (s *structure) add(f *kernel.Frame, d *json.Decoder) error {
	token, err := nextToken(d)
	switch value := token.(type) {
	case bool:
		s.widen("BOOLEAN")
	case string:
		s.widen("VARCHAR")
	case json.Number:
		s.widen(numberKind(value.String()))
	case json.Delim:
		s.widen(value.String())
		return s.addParts(f, d, value == '{')
	}
	return err
}

// addParts reads the rest of an array or an object.
func (s *structure) addParts(f *kernel.Frame, d *json.Decoder, isObject bool) error {
	if s.element == nil {
		s.element, s.members = &structure{}, map[string]*structure{}
	}
	for d.More() {
		part := s.element
		if isObject {
			token, err := nextToken(d)
			if err != nil {
				return err
			}
			name, _ := token.(string) // The decoder accepts no other key.
			if part = s.members[name]; part == nil {
				part = &structure{}
				s.members[name], s.names = part, append(s.names, name)
			}
		}
		if err := part.add(f, d); err != nil {
			return err
		}
	}
	if _, err := nextToken(d); err != nil {
		return err
	}
	return f.Interrupted()
}

func nextToken(d *json.Decoder) (json.Token, error) {
	token, err := d.Token()
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "json_structure cannot read the document: %w", err)
	}
	return token, nil
}

func numberKind(text string) string {
	if _, err := strconv.ParseUint(text, 10, 64); err == nil {
		return "UBIGINT"
	}
	if _, err := strconv.ParseInt(text, 10, 64); err == nil {
		return "BIGINT"
	}
	return "DOUBLE"
}

// widen makes the kind cover another one.
func (s *structure) widen(kind string) {
	switch own, other := numberKinds[s.kind], numberKinds[kind]; {
	case s.kind == nullKind, s.kind == kind, own > 0 && own < other:
		s.kind = kind
	case own == 0 || other == 0:
		s.kind = mixedKind
	case own == other:
		s.kind = "HUGEINT"
	}
}

func (s *structure) appendTo(dst []byte) []byte {
	switch {
	case s.kind == nullKind:
		return append(dst, `"NULL"`...)
	case s.kind == arrayKind:
		return append(s.element.appendTo(append(dst, '[')), ']')
	case s.kind != objectKind:
		return strconv.AppendQuote(dst, s.kind)
	case len(s.names) == 0:
		return strconv.AppendQuote(dst, mixedKind)
	}
	separator := byte('{')
	for _, name := range s.names {
		dst = append(jsondoc.AppendString(append(dst, separator), []byte(name)), ':')
		dst, separator = s.members[name].appendTo(dst), ','
	}
	return append(dst, '}')
}
