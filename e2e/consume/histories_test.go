package consume

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"

	"skein/e2e/internal/harness"
)

// history makes the records of a producer whose fields change.
type history struct {
	t      *testing.T
	random *rand.Rand
	format string // json, connect or avro
	mode   string // append, upsert or debezium
	// stable keeps the set of fields.
	stable bool
	// schemas has those of the registry, which all histories share.
	schemas *[]string

	versions [][]field
	names    int
}

// field has a type of Avro, or the values that it draws from if it has no schema.
type field struct {
	name, typ string
	aliases   []string
	initial   any
	values    []string
}

// Each list has values of one kind.
var valueKinds = [][]string{
	{`1`, `2`, `null`, `2.0`, `9.99`}, {`3`, `9007199254740993`, `0.5`, `12345678901234567890123`},
	{`null`, `null`, `true`}, {`"2024-01-02"`, `"2024-01-02T03:04:05"`, `null`}, {`"2024-01-02T03:04:05Z"`, `"2024-01-02T03:04:05.123456789+02:00"`},
	{`[]`, `[1]`, `[2.5,null]`}, {`[]`, `["a"]`, `null`}, {`"word"`, `null`}, {`{"b":1, "a":2}`, `null`},
}

var widerTypes = map[string]string{"int": "long", "long": "double", "float": "double"}

func pick[T any](h *history, from ...T) T { return from[h.random.IntN(len(from))] }

func (h *history) newName() string {
	h.names++
	return fmt.Sprint("f_", h.names)
}

func (h *history) newField() field {
	f := field{name: h.newName(), typ: pick(h, "int", "long", "float", "string", "boolean"), values: pick(h, valueKinds...)}
	if h.random.IntN(2) == 0 {
		f.initial = h.valueOf(f.typ)
	}
	return f
}

func (h *history) valueOf(typ string) any {
	switch n := 1 + h.random.IntN(99); typ {
	case "long":
		return pick(h, n, n<<33)
	case "float", "double":
		return float64(n) / 4
	case "string":
		return fmt.Sprint("it's ", n)
	case "boolean":
		return n%2 == 0
	default:
		return n
	}
}

// evolve adds a version. It has no aliases, except for a field that it renames.
func (h *history) evolve() {
	fields := slices.Clone(h.versions[len(h.versions)-1])
	for i := range fields {
		fields[i].aliases = nil
	}
	at := h.random.IntN(len(fields))
	switch f, step := &fields[at], h.random.IntN(6); {
	case step == 0 || h.stable:
		if wider, ok := widerTypes[f.typ]; ok {
			f.typ = wider
		}
	case step == 1 && len(fields) > 1:
		fields = slices.Delete(fields, at, at+1)
	case step < 4 && h.format == "avro":
		name := h.newName()
		for _, earlier := range h.versions[len(h.versions)-1] {
			if earlier.name == f.name && earlier.aliases != nil {
				name = pick(h, name, earlier.aliases[0])
			}
		}
		f.name, f.aliases = name, []string{f.name}
	default:
		fields = append(fields, h.newField())
	}
	h.versions = append(h.versions, fields)
}

// records returns a history. Its first record is good, and has the first version.
func (h *history) records(n int) (all []*kgo.Record) {
	h.versions = [][]field{{h.newField(), h.newField(), h.newField()}}
	for i := range n {
		if i > 0 && h.random.IntN(2) == 0 {
			h.evolve()
		}
		fields, id := h.versions[len(h.versions)-1], any(1+h.random.IntN(n))
		if h.random.IntN(5) == 0 { // from a producer that lags behind
			fields = pick(h, h.versions...)
		}
		r := &kgo.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)}
		switch fault := h.random.IntN(12); {
		case i > 0 && fault == 0:
			r.Value = []byte("\x00\x00{")
		case i > 0 && fault == 1: // a tombstone
		case i > 0 && fault == 2:
			r.Key, r.Value = nil, h.value(fields, nil)
		default:
			r.Value = h.value(fields, id)
		}
		all = append(all, r)
	}
	return all
}

func (h *history) value(fields []field, id any) []byte {
	row := object{"id": id}
	for _, f := range fields {
		switch {
		case h.format == "json" && (h.stable || h.random.IntN(4) > 0):
			row[f.name] = json.RawMessage(pick(h, f.values...))
		case h.format == "json":
		case h.random.IntN(4) == 0:
			row[f.name] = nil
		default:
			row[f.name] = h.valueOf(f.typ)
		}
	}
	if h.mode == "debezium" {
		row = object{"op": "u", "after": row}
	}
	switch h.format {
	case "avro":
		return h.avro(fields, row)
	case "connect":
		return h.json(object{"schema": h.connectSchema(fields), "payload": row})
	}
	return h.json(row)
}

func (h *history) json(value any) []byte {
	text, err := json.Marshal(value)
	harness.NoError(h.t, err)
	return text
}

func (h *history) connectSchema(fields []field) object {
	all := []object{{"field": "id", "type": "int32"}}
	for _, f := range fields {
		typ := f.typ
		if own, ok := map[string]string{"int": "int32", "long": "int64"}[typ]; ok {
			typ = own
		}
		all = append(all, object{"field": f.name, "type": typ, "default": f.initial})
	}
	if h.mode == "debezium" {
		all = []object{{"field": "op", "type": "string"}, {"field": "after", "type": "struct", "fields": all}}
	}
	return object{"type": "struct", "fields": all}
}

func (h *history) avro(fields []field, row object) []byte {
	all := []object{{"name": "id", "type": []string{"null", "int"}}}
	for _, f := range fields {
		described := object{"name": f.name, "type": []string{f.typ, "null"}}
		if f.aliases != nil {
			described["aliases"] = f.aliases
		}
		if f.initial != nil {
			described["default"] = f.initial
		}
		all = append(all, described)
	}
	if h.mode == "debezium" {
		all = []object{{"name": "op", "type": "string"}, {"name": "after", "type": object{"type": "record", "name": "Value", "fields": all}}}
	}
	text := string(h.json(object{"type": "record", "name": "R", "fields": all}))
	if !slices.Contains(*h.schemas, text) {
		*h.schemas = append(*h.schemas, text)
	}
	schema, err := avro.Parse(text)
	harness.NoError(h.t, err)
	message, err := schema.AppendEncode([]byte{0, 0, 0, 0, byte(1 + slices.Index(*h.schemas, text))}, row)
	harness.NoError(h.t, err)
	return message
}
