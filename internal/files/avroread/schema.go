package avroread

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
	"skein/sqlstate"
)

// Bounds of a schema, in which each use of a named type counts again.
const (
	maxDepth = 100
	maxNodes = 100_000
)

// kind is how a value is stored, and what it becomes.
type kind uint8

const (
	kindNull kind = iota
	kindBoolean
	kindInt
	kindLong
	kindMillis // a time of day in an int
	kindFixed  // also float, double and a UUID of 16 bytes
	kindBytes  // also string
	kindUUID   // as a string
	kindDecimal
	kindDuration
	kindEnum
	kindList // also a map, whose element is a record
	kindRecord
	kindUnion     // of several types other than null
	kindRecursion // a use of a record within itself, by its full name; only in messages
)

type node struct {
	kind     kind
	typ      arrow.DataType // public
	name     string         // of the branch in a union
	fullName string         // of a record, an enum or a fixed
	size     int            // of a fixed; otherwise -1
	symbols  []string
	children []*node
	// branches is nil unless the type is a union. It has the child for each branch, or -1 for
	// null. A union of one type and null is that type's node.
	branches   []int
	nodes      int // in the subtree, including this node
	depth      int
	label      string      // the attribute connect.name
	sourceType string      // see SourceTypeParameter
	initial    any         // the attribute connect.default
	evolution  []evolution // of a record's fields
}

func (n *node) nullable() bool { return n.kind == kindNull || slices.Contains(n.branches, -1) }

// parser builds the nodes of a schema. It ignores all that reading does not need, because
// writers differ in how they check names and defaults.
type parser struct {
	named    map[string]*node // nil while the type is being defined
	numerics bool             // see Open
	messages bool             // the values become JSON, which can hold recursive and empty records
}

// parseSchema returns the columns: the fields of a record, or else one column for the values.
func parseSchema(text []byte, numerics bool) (*node, error) {
	var schema any
	if err := json.Unmarshal(text, &schema); err != nil {
		return nil, fmt.Errorf("its schema is not JSON: %w", err)
	}
	root, err := (&parser{named: map[string]*node{}, numerics: numerics}).parse(schema, "", 0)
	if err != nil || root.kind == kindRecord && root.branches == nil {
		return root, err
	}
	return structOf(kindRecord, []string{"value"}, []*node{root})
}

func (p *parser) parse(schema any, namespace string, depth int) (*node, error) {
	if depth > maxDepth {
		return nil, errTooLarge()
	}
	switch s := schema.(type) {
	case string:
		return p.byName(s, namespace)
	case []any:
		return p.union(s, namespace, depth)
	case map[string]any:
		switch typ, _ := s["type"].(string); typ {
		case "record", "error", "enum", "fixed":
			return p.define(s, typ, namespace, depth)
		case "array", "map":
			return p.list(s, typ, namespace, depth)
		}
		n, err := p.parse(s["type"], namespace, depth+1)
		if typ, _ := s["type"].(string); err == nil && primitives[typ].typ != nil {
			n.readConnect(s)
			err = n.annotate(s, typ, p.numerics)
		}
		return n, err
	}
	return nil, fmt.Errorf("its schema has %.40q in place of a type", fmt.Sprint(schema))
}

var primitives = map[string]node{
	"null": {kind: kindNull, typ: catalog.Text, size: -1}, "boolean": {kind: kindBoolean, typ: catalog.Boolean, size: -1},
	"int": {kind: kindInt, typ: catalog.Integer, size: -1}, "long": {kind: kindLong, typ: catalog.BigInt, size: -1},
	"float": {kind: kindFixed, typ: catalog.Real, size: 4}, "double": {kind: kindFixed, typ: catalog.Double, size: 8},
	"bytes": {kind: kindBytes, typ: catalog.Bytea, size: -1}, "string": {kind: kindBytes, typ: catalog.Text, size: -1},
}

func (p *parser) byName(name, namespace string) (*node, error) {
	if n, ok := primitives[name]; ok {
		n.name, n.nodes = name, 1
		return &n, nil
	}
	full := fullName(name, namespace)
	if _, ok := p.named[full]; !ok {
		full = name
	}
	n, ok := p.named[full]
	switch {
	case !ok:
		return nil, fmt.Errorf("its schema has the unknown type %.100q", name)
	case n == nil && p.messages:
		return &node{kind: kindRecursion, typ: catalog.JSONB, name: full, size: -1, nodes: 1}, nil
	case n == nil:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the Avro type %.100q is recursive, and no SQL type can hold it", name).
			WithHint("Convert the file to JSON Lines, whose nested values become JSON.")
	}
	return n, nil
}

func fullName(name, namespace string) string {
	if namespace == "" || strings.Contains(name, ".") {
		return name
	}
	return namespace + "." + name
}

func (p *parser) define(s map[string]any, typ, namespace string, depth int) (n *node, err error) {
	if own, ok := s["namespace"].(string); ok {
		namespace = own
	}
	name, _ := s["name"].(string)
	name = fullName(name, namespace)
	dot := strings.LastIndexByte(name, '.')
	p.named[name] = nil
	switch typ {
	case "enum":
		n = &node{kind: kindEnum, typ: catalog.Text, size: -1, nodes: 1}
		symbols, _ := s["symbols"].([]any)
		for _, symbol := range symbols {
			text, ok := symbol.(string)
			if !ok {
				return nil, fmt.Errorf("a symbol of the enum %.100q is not a string", name)
			}
			n.symbols = append(n.symbols, text)
		}
	case "fixed":
		if n = (&node{kind: kindFixed, typ: catalog.Bytea, size: number(s["size"]), nodes: 1}); n.size < 0 {
			return nil, fmt.Errorf("the type %.100q has no valid size", name)
		} else if n.size == 16 && (!p.messages || s["logicalType"] == "uuid") {
			n.typ = catalog.UUID
		}
		err = n.annotate(s, typ, p.numerics)
	default:
		n, err = p.record(s, name, name[:max(dot, 0)], depth)
	}
	if err != nil {
		return nil, err
	}
	n.readConnect(s)
	n.name, n.fullName, p.named[name] = name[dot+1:], name, n
	return n, nil
}

// number returns a count of the schema, or -1.
func number(value any) int {
	if text, ok := value.(json.Number); ok {
		value, _ = text.Float64()
	}
	if x, ok := value.(float64); ok && x >= 0 && x <= math.MaxInt32 && x == math.Trunc(x) {
		return int(x)
	}
	return -1
}

func (p *parser) record(s map[string]any, name, namespace string, depth int) (*node, error) {
	fields, _ := s["fields"].([]any)
	if len(fields) == 0 && !p.messages {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the Avro record %.100q has no fields, and no SQL type can hold it", name)
	}
	names, children := make([]string, len(fields)), make([]*node, len(fields))
	taken, evolution := map[string]bool{}, make([]evolution, len(fields))
	for i, f := range fields {
		field, _ := f.(map[string]any)
		names[i], _ = field["name"].(string)
		if names[i] == "" || taken[names[i]] {
			return nil, fmt.Errorf("the name %.100q of a field of %.100q is empty or repeated", names[i], name)
		}
		taken[names[i]], evolution[i] = true, evolutionOf(field)
		var err error
		children[i], err = p.parse(field["type"], namespace, depth+1)
		if err != nil {
			return nil, err
		}
	}
	n, err := structOf(kindRecord, names, children)
	if err == nil {
		n.evolution = evolution
	}
	return n, err
}

func (p *parser) list(s map[string]any, typ, namespace string, depth int) (*node, error) {
	element, err := p.parse(s[map[string]string{"array": "items", "map": "values"}[typ]], namespace, depth+1)
	if err == nil && typ == "map" {
		key, _ := p.byName("string", "")
		element, err = structOf(kindRecord, []string{"key", "value"}, []*node{key, element})
	}
	if err != nil {
		return nil, err
	}
	return parent(&node{kind: kindList, typ: arrow.ListOf(element.typ), name: typ, children: []*node{element}})
}

// union maps a union of several types to a struct with one field for each. One field is not NULL.
func (p *parser) union(s []any, namespace string, depth int) (*node, error) {
	var names []string
	var children []*node
	branches, uses := make([]int, len(s)), map[string]int{}
	for i, schema := range s {
		n, err := p.parse(schema, namespace, depth+1)
		switch {
		case err != nil:
			return nil, err
		case n.branches != nil:
			return nil, errors.New("its schema has a union in a union")
		case n.kind == kindNull:
			branches[i] = -1
			continue
		}
		name := n.name
		uses[name]++
		if uses[name] > 1 { // of another namespace
			name = fmt.Sprintf("%s.%d", name, uses[name])
		}
		branches[i], names, children = len(children), append(names, name), append(children, n)
	}
	var n *node
	var err error
	switch len(children) {
	case 0:
		n, err = p.byName("null", "")
	case 1:
		n = new(*children[0])
	default:
		n, err = structOf(kindUnion, names, children)
	}
	if err == nil {
		n.branches = branches
	}
	return n, err
}

func structOf(k kind, names []string, children []*node) (*node, error) {
	fields := make([]arrow.Field, len(names))
	for i, name := range names {
		if strings.ContainsRune(name, 0) {
			return nil, fmt.Errorf("the name %.100q is not valid text", name)
		}
		fields[i] = arrow.Field{Name: name, Type: children[i].typ, Nullable: true}
	}
	return parent(&node{kind: k, typ: arrow.StructOf(fields...), children: children})
}

// parent completes a node that has children.
func parent(n *node) (*node, error) {
	n.size, n.nodes = -1, 1
	for _, c := range n.children {
		n.nodes, n.depth = n.nodes+c.nodes, max(n.depth, c.depth+1)
		if n.nodes > maxNodes || n.depth > maxDepth {
			return nil, errTooLarge()
		}
	}
	return n, nil
}

func errTooLarge() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the Avro schema has more than %d fields, or is nested more than %d levels deep", maxNodes, maxDepth)
}

var timeUnits = map[string]arrow.TimeUnit{"timestamp-millis": arrow.Millisecond, "timestamp-micros": arrow.Microsecond, "timestamp-nanos": arrow.Nanosecond}

// annotate applies a logical type. As the specification demands, it ignores one that is
// unknown or does not fit the stored type. A decimal that SQL cannot hold is an error.
func (n *node) annotate(s map[string]any, stored string, numerics bool) error {
	logical, _ := s["logicalType"].(string)
	stamp, local := strings.CutPrefix(logical, "local-")
	unit, isStamp := timeUnits[stamp]
	switch {
	case isStamp && stored == "long" && local:
		n.typ = &arrow.TimestampType{Unit: unit}
	case isStamp && stored == "long":
		n.typ = &arrow.TimestampType{Unit: unit, TimeZone: "UTC"}
	case logical == "date" && stored == "int":
		n.typ = catalog.Date
	case logical == "time-millis" && stored == "int":
		n.kind, n.typ = kindMillis, catalog.Time
	case logical == "time-micros" && stored == "long":
		n.typ = catalog.Time
	case logical == "uuid" && stored == "string":
		n.kind, n.typ = kindUUID, catalog.UUID
	case logical == "duration" && n.size == 12:
		n.kind, n.typ = kindDuration, catalog.Interval
	case logical == "decimal" && (stored == "bytes" || stored == "fixed"):
		precision, scale := number(s["precision"]), 0
		if s["scale"] != nil {
			scale = number(s["scale"])
		}
		if precision < 1 || scale < 0 || scale > precision {
			return nil
		}
		if numerics && precision > catalog.MaxDecimalPrecision && precision <= numeric.MaxPrecision {
			n.kind, n.typ = kindDecimal, coltype.NumericOf(precision, scale)
			return nil
		}
		if scale > catalog.MaxDecimalPrecision {
			return sqlstate.New(sqlstate.FeatureNotSupported, "an Avro decimal has the scale %d, and the limit is %d", scale, catalog.MaxDecimalPrecision)
		}
		n.kind, n.typ = kindDecimal, catalog.Decimal(min(precision, catalog.MaxDecimalPrecision), scale)
	}
	return nil
}
