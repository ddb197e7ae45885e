package avroread

import (
	"encoding/binary"
	"encoding/json"
	"maps"
	"math"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
)

// maxDefaultSteps bounds the values that are tried for one default. Each level of unions multiplies them.
const maxDefaultSteps = 10_000

// defaultEncoder writes the default of a field as a message, so that it is read like any value of its type.
type defaultEncoder struct {
	named map[string]*node
	out   []byte
	steps int
}

// defaultJSON returns a default as a Transcoder writes it, or nil if it is null or does not fit. Registries do not all check that.
func (t *Transcoder) defaultJSON(n *node, value any) []byte {
	e := defaultEncoder{named: t.schema.named}
	if value == nil || !e.value(n, value) {
		return nil
	}
	text, err := t.appendJSON(nil, n, e.out)
	if err != nil {
		return nil
	}
	return text
}

// value reports whether a value, as encoding/json decodes it, has a type. A union takes the first branch that fits.
func (e *defaultEncoder) value(n *node, value any) bool {
	e.steps++
	if e.steps > maxDefaultSteps {
		return false
	}
	if n.branches == nil {
		return e.branch(n, value)
	}
	start := len(e.out)
	for i, child := range n.branches {
		e.out = binary.AppendVarint(e.out[:start], int64(i))
		switch {
		case child < 0 && value == nil:
			return true
		case child < 0:
		case n.kind == kindUnion && e.value(n.children[child], value), n.kind != kindUnion && e.branch(n, value):
			return true
		}
	}
	return false
}

func (e *defaultEncoder) branch(n *node, value any) bool {
	if n.kind == kindRecursion {
		n = e.named[n.name]
	}
	switch v := value.(type) {
	case bool:
		e.out = append(e.out, 0)
		if v {
			e.out[len(e.out)-1] = 1
		}
		return n.kind == kindBoolean
	case json.Number:
		return e.number(n, v)
	case string:
		return e.text(n, v)
	case []any:
		return n.kind == kindList && !n.isMap() && e.items(n.children[0], v)
	case map[string]any:
		return n.kind == kindRecord && e.record(n, v) || n.isMap() && e.entries(n.children[0], v)
	}
	return n.kind == kindNull
}

func (e *defaultEncoder) number(n *node, number json.Number) bool {
	x, err := number.Float64()
	switch {
	case n.typ.ID() == arrow.FLOAT32:
		e.out = binary.LittleEndian.AppendUint32(e.out, math.Float32bits(float32(x)))
		return err == nil && math.Abs(x) <= math.MaxFloat32
	case n.typ.ID() == arrow.FLOAT64:
		e.out = binary.LittleEndian.AppendUint64(e.out, math.Float64bits(x))
		return err == nil
	}
	whole, err := number.Int64()
	if err != nil && x == math.Trunc(x) && math.Abs(x) < 1<<53 { // such as 1.0
		whole, err = int64(x), nil
	}
	e.out = binary.AppendVarint(e.out, whole)
	isInt := n.kind == kindInt || n.kind == kindMillis
	return err == nil && (n.kind == kindLong || isInt && whole == int64(int32(whole)))
}

func (e *defaultEncoder) text(n *node, text string) bool {
	data := []byte(text)
	switch {
	case n.kind == kindEnum:
		at := slices.Index(n.symbols, text)
		e.out = binary.AppendVarint(e.out, int64(at))
		return at >= 0
	case n.isString(), n.kind == kindUUID:
	case n.name != "bytes" && (n.fullName == "" || n.size < 0):
		return false
	default: // Each character stands for a byte.
		data = data[:0]
		for _, r := range text {
			if r > math.MaxUint8 {
				return false
			}
			data = append(data, byte(r))
		}
	}
	if n.size < 0 {
		e.out = binary.AppendVarint(e.out, int64(len(data)))
	}
	e.out = append(e.out, data...)
	return n.size < 0 || n.size == len(data)
}

func (e *defaultEncoder) items(element *node, values []any) bool {
	for _, v := range values {
		e.out = binary.AppendVarint(e.out, 1)
		if !e.value(element, v) {
			return false
		}
	}
	e.out = append(e.out, 0)
	return true
}

func (e *defaultEncoder) entries(entry *node, members map[string]any) bool {
	var entries []any
	for _, key := range slices.Sorted(maps.Keys(members)) {
		entries = append(entries, map[string]any{"key": key, "value": members[key]})
	}
	return e.items(entry, entries)
}

func (e *defaultEncoder) record(n *node, members map[string]any) bool {
	for i, child := range n.children {
		v, given := members[n.fieldName(i)]
		if !given {
			v = n.evolution[i].initial
		}
		if !e.value(child, v) {
			return false
		}
	}
	return true
}
