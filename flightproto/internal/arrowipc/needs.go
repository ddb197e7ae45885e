package arrowipc

// Arrow's reader takes as many entries from a batch's vectors as the schema needs, without checking their lengths. Past
// the end of a short vector it would read arbitrary bytes as buffer descriptions. So the lengths are checked against
// the stream's schema.

// needs is how many entries a reader takes for some columns.
type needs struct {
	nodes, buffers int
	views          int // variadic buffer counts, one per view column
	before5        int // extra buffers before version 5 of the format
}

func (n *needs) add(more needs) {
	n.nodes += more.nodes
	n.buffers += more.buffers
	n.views += more.views
	n.before5 += more.before5
}

// buffersOf has the buffers that a column of a type has without those of its children,
// by the number that Schema.fbs gives the type.
var buffersOf = [...]int{
	0, 0, 2, 2, 3, 3, 2, 2, 2, 2, 2, 2, // none, null, int, float, binary, text, boolean, decimal, date, time, timestamp, interval
	2, 1, 1, 2, 1, 2, 2, // list, struct, union, binary and list of a fixed size, map, duration
	3, 3, 2, 0, 2, 2, 3, 3, // large binary, text and list, run-end encoded, views of binary, text, list and large list
}

// column checks a field's type and returns what a column of it needs, its children not
// counted.
func (c *ipcCheck) column(t table) (needs, error) {
	at, ok := t.field(slotType, 1)
	if !ok || int(c.buf[at]) >= len(buffersOf) {
		return needs{}, c.bad()
	}
	n := needs{nodes: 1, buffers: buffersOf[c.buf[at]]}
	switch c.buf[at] {
	case typeBinaryView, typeTextView:
		n.views = 1
	case typeRunEnds:
		n.before5 = 1
	case typeTimestamp, typeUnion:
		inner, ok := c.inner(t, slotTypeTable)
		if !ok {
			return needs{}, c.bad()
		}
		if c.buf[at] == typeTimestamp {
			return n, c.copied(inner, timezone, sizeByte)
		}
		n.before5 = 1
		if mode, ok := inner.field(unionMode, sizeShort); ok && c.buf[mode] != 0 {
			n.buffers++ // the offsets of a dense one
		}
		return n, c.copied(inner, unionIDs, sizeInt)
	}
	return n, nil
}

// coded returns the needs of a field whose values need n. A dictionary-encoded field needs only codes, because its
// dictionary comes in separate batches.
func (c *ipcCheck) coded(t table, n needs) needs {
	encoding, ok := c.inner(t, slotDictionary)
	if !ok {
		return n
	}
	id := int64(0)
	if at, ok := encoding.field(dictionaryID, sizeLong); ok {
		id = c.long(at)
	}
	n.buffers += n.before5 // which Arrow's reader expects in every dictionary
	n.before5 = 0
	known := c.stream.dictionaries[id]
	c.stream.dictionaries[id] = needs{
		nodes: max(n.nodes, known.nodes), buffers: max(n.buffers, known.buffers), views: max(n.views, known.views),
	}
	return needs{nodes: 1, buffers: 2}
}
