package catalog

import (
	"bytes"
	"hash/maphash"
	"sync/atomic"
)

// columnCache is a direct-mapped cache of decoded columns, by their JSON after the name. A large catalog has few
// distinct such texts, and decoding them again would be most of the work of reading it.
type columnCache struct {
	seed  maphash.Seed
	slots [1 << 13]atomic.Pointer[cachedColumn]
}

type cachedColumn struct {
	text   string
	column Column
}

const maxCachedColumnBytes = 256

var decodedColumns = columnCache{seed: maphash.MakeSeed()}

// decode has the result of decodeColumn.
func (c *columnCache) decode(encoded []byte) (Column, error) {
	rest, ok := bytes.CutPrefix(encoded, []byte(`{"name":"`))
	end := bytes.IndexFunc(rest, func(r rune) bool { return r == '"' || r == '\\' || r < ' ' || r > '~' })
	if !ok || end < 0 || rest[end] != '"' || len(rest)-end > maxCachedColumnBytes {
		return decodeColumn(encoded)
	}
	name, text := rest[:end], rest[end:]
	slot := &c.slots[maphash.Bytes(c.seed, text)%uint64(len(c.slots))]
	if cached := slot.Load(); cached != nil && cached.text == string(text) {
		column := cached.column
		column.Name = string(name)
		return column, nil
	}
	column, err := decodeColumn(encoded)
	// A caller may modify what a column points to, and a second name in the text would override the first.
	if err == nil && column.Sequence == nil && column.Calls == nil && !bytes.Contains(bytes.ToLower(text), []byte(`"name"`)) && !bytes.Contains(text, []byte(`\u`)) {
		slot.Store(&cachedColumn{string(text), column})
	}
	return column, err
}
