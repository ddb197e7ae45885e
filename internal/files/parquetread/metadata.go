package parquetread

import (
	"errors"

	"github.com/apache/arrow-go/v18/arrow"
)

// This file holds the parts of parquet.thrift that the reader needs. The numbers in
// the switches are its field ids.

// The physical types.
const (
	typeBoolean = iota
	typeInt32
	typeInt64
	typeInt96
	typeFloat
	typeDouble
	typeByteArray
	typeFixedBytes
	typeGroup = -1
)

// The repetitions of a field.
const (
	required = iota
	optional
	repeated
)

// The logical types that change how a column is read.
const (
	logicalString    = 1
	logicalMap       = 2
	logicalList      = 3
	logicalEnum      = 4
	logicalDecimal   = 5
	logicalDate      = 6
	logicalTime      = 7
	logicalTimestamp = 8
	logicalInterval  = 9 // exists only as a converted type
	logicalInteger   = 10
	logicalNull      = 11
	logicalJSON      = 12
	logicalBSON      = 13
	logicalUUID      = 14
	logicalFloat16   = 15
	logicalVariant   = 16
	logicalGeometry  = 17
	logicalGeography = 18
	logicalUnknown   = -1
)

// annotation is a logical type with its parameters. The zero value is no annotation.
type annotation struct {
	kind             int
	declared         int // the kind that the file states, also if it is read as logicalUnknown
	precision, scale int
	unit             arrow.TimeUnit
	utc, unsigned    bool
	bits             int
}

// convertedTypes maps the legacy annotations to logical types.
var convertedTypes = map[int]annotation{
	0: {kind: logicalString}, 1: {kind: logicalMap}, 2: {kind: logicalMap}, 3: {kind: logicalList},
	4: {kind: logicalEnum}, 5: {kind: logicalDecimal}, 6: {kind: logicalDate},
	7:  {kind: logicalTime, unit: arrow.Millisecond},
	8:  {kind: logicalTime, unit: arrow.Microsecond},
	9:  {kind: logicalTimestamp, unit: arrow.Millisecond, utc: true},
	10: {kind: logicalTimestamp, unit: arrow.Microsecond, utc: true},
	11: {kind: logicalInteger, bits: 8, unsigned: true}, 12: {kind: logicalInteger, bits: 16, unsigned: true},
	13: {kind: logicalInteger, bits: 32, unsigned: true}, 14: {kind: logicalInteger, bits: 64, unsigned: true},
	15: {kind: logicalInteger, bits: 8}, 16: {kind: logicalInteger, bits: 16},
	17: {kind: logicalInteger, bits: 32}, 18: {kind: logicalInteger, bits: 64},
	19: {kind: logicalJSON}, 20: {kind: logicalUnknown, declared: logicalBSON}, 21: {kind: logicalInterval},
}

type footer struct {
	schema    []element
	groups    []rowGroup
	keyValues map[string][]byte
	createdBy string
	version   int
	// typeOrdered tells for each leaf whether its statistics follow the order of its
	// logical type. Old writers leave it empty.
	typeOrdered []bool
}

// element is a node of the schema, which lists them depth first.
type element struct {
	name       string
	physical   int
	length     int // of typeFixedBytes
	repetition int
	children   int
	id         int // negative if it has none
	annotation
	// converted is the number of the legacy annotation, or negative. It counts only without a logical type.
	converted      int
	hasLogicalType bool
}

type rowGroup struct {
	rows, bytes int64
	chunks      []chunk
}

type chunk struct {
	codec        int
	values       int64 // including NULLs
	offset, size int64
	uncompressed int64  // only a hint
	unsupported  string // why the chunk cannot be read
	statistics
	// The reader itself does not need these.
	encodings               uint16 // a bit for each
	dataOffset              int64
	bloomOffset, bloomBytes int64 // -1 if absent
}

type statistics struct {
	min, max              []byte // nil if absent
	legacyMin, legacyMax  []byte // compared as signed values
	nulls, nans, distinct int64  // -1 if unknown
}

func parseFooter(data []byte) (*footer, error) {
	f := &footer{keyValues: map[string][]byte{}}
	t := &thrift{data: data, kind: thriftStruct}
	hasGroups, rows := false, int64(0)
	for id := range t.fields() {
		switch id {
		case 1:
			f.version = t.int()
		case 2:
			for range t.elements() {
				f.schema = append(f.schema, parseElement(t))
			}
		case 3:
			rows = t.int64()
		case 4:
			hasGroups = true
			for range t.elements() {
				f.groups = append(f.groups, parseRowGroup(t))
			}
		case 5:
			for range t.elements() {
				key, value := parseKeyValue(t)
				f.keyValues[key] = value
			}
		case 6:
			f.createdBy = string(t.binary())
		case 7:
			for range t.elements() {
				f.typeOrdered = append(f.typeOrdered, unionMember(t) == 1)
			}
		}
	}
	for _, g := range f.groups {
		rows -= g.rows
	}
	switch {
	case t.err != nil:
		return nil, t.err
	case !hasGroups || len(f.schema) == 0:
		return nil, errThrift
	case rows > 0: // Some writers leave the total at 0.
		return nil, errors.New("the row groups have fewer rows than the file")
	}
	return f, nil
}

func parseKeyValue(t *thrift) (key string, value []byte) {
	for id := range t.fields() {
		switch id {
		case 1:
			key = string(t.binary())
		case 2:
			value = t.binary()
		}
	}
	return key, value
}

// unionMember returns the field id that a union has set.
func unionMember(t *thrift) (member int) {
	for id := range t.fields() {
		member = id
	}
	return member
}

func parseElement(t *thrift) element {
	e := element{physical: typeGroup, id: -1, converted: -1}
	var converted annotation
	var name []byte
	precision, scale := 0, 0
	for id := range t.fields() {
		switch id {
		case 1:
			e.physical = t.int()
		case 2:
			e.length = t.int()
		case 3:
			e.repetition = t.int()
		case 4:
			name = t.binary()
		case 5:
			e.children = t.int()
		case 6:
			e.converted = t.int()
			converted = convertedTypes[e.converted]
		case 7:
			scale = t.int()
		case 8:
			precision = t.int()
		case 9:
			e.id = t.int()
		case 10:
			e.annotation, e.hasLogicalType = parseLogicalType(t), true
		}
	}
	if name == nil {
		t.fail(errThrift)
	}
	e.name = string(name)
	if e.kind <= 0 && converted.kind != 0 || e.kind == logicalNull && converted.kind == logicalInterval {
		e.annotation = converted
		e.precision, e.scale = precision, scale
	}
	return e
}

func parseLogicalType(t *thrift) (a annotation) {
	for a.kind = range t.fields() {
		kind := a.kind
		for id := range t.fields() {
			temporal := kind == logicalTime || kind == logicalTimestamp
			switch {
			case kind == logicalDecimal && id == 1:
				a.scale = t.int()
			case kind == logicalDecimal && id == 2:
				a.precision = t.int()
			case temporal && id == 1:
				a.utc = t.bool()
			case temporal && id == 2:
				a.unit = arrow.TimeUnit(unionMember(t)) // Both count milliseconds as 1.
			case kind == logicalInteger && id == 1:
				a.bits = t.int()
			case kind == logicalInteger && id == 2:
				a.unsigned = !t.bool()
			}
		}
	}
	a.declared = a.kind
	switch a.kind {
	case logicalTime, logicalTimestamp:
		if a.unit < arrow.Millisecond || a.unit > arrow.Nanosecond {
			a.kind = logicalUnknown
		}
	case logicalString, logicalMap, logicalList, logicalEnum, logicalDecimal, logicalDate,
		logicalInteger, logicalNull, logicalJSON, logicalUUID, logicalFloat16:
	default:
		a.kind = logicalUnknown
	}
	return a
}

func parseRowGroup(t *thrift) rowGroup {
	g := rowGroup{rows: -1}
	for id := range t.fields() {
		switch id {
		case 1:
			for range t.elements() {
				g.chunks = append(g.chunks, parseChunk(t))
			}
		case 2:
			g.bytes = t.int64()
		case 3:
			g.rows = t.int64()
		}
	}
	if g.rows < 0 {
		t.fail(errThrift)
	}
	return g
}

func parseChunk(t *thrift) chunk {
	c := chunk{values: -1, bloomOffset: -1, bloomBytes: -1, statistics: statistics{nulls: -1, nans: -1, distinct: -1}}
	for id := range t.fields() {
		switch id {
		case 1:
			if len(t.binary()) > 0 {
				c.unsupported = "its data is in another file"
			}
		case 3:
			c.parseMetadata(t)
		case 8:
			c.unsupported = "it is encrypted"
		}
	}
	if c.values < 0 && c.unsupported == "" {
		t.fail(errThrift)
	}
	return c
}

func (c *chunk) parseMetadata(t *thrift) {
	var dictionary int64
	for id := range t.fields() {
		switch id {
		case 2:
			for range t.elements() {
				c.encodings |= 1 << uint(t.int())
			}
		case 4:
			c.codec = t.int()
		case 5:
			c.values = t.int64()
		case 6:
			c.uncompressed = t.int64()
		case 7:
			c.size = t.int64()
		case 9:
			c.offset = t.int64()
			c.dataOffset = c.offset
		case 11:
			dictionary = t.int64()
		case 12:
			c.statistics.parse(t)
		case 14:
			c.bloomOffset = t.int64()
		case 15:
			c.bloomBytes = t.int64()
		}
	}
	if dictionary > 0 && (dictionary < c.offset || c.offset == 0) { // Some writers store 0 for "none".
		c.offset = dictionary
	}
}

func (s *statistics) parse(t *thrift) {
	for id := range t.fields() {
		switch id {
		case 1:
			s.legacyMax = t.binary()
		case 2:
			s.legacyMin = t.binary()
		case 3:
			s.nulls = t.int64()
		case 4:
			s.distinct = t.int64()
		case 5:
			s.max = t.binary()
		case 6:
			s.min = t.binary()
		case 9:
			s.nans = t.int64()
		}
	}
}

// The page types.
const (
	pageData       = 0
	pageDictionary = 2
	pageDataV2     = 3
)

type pageHeader struct {
	kind             int
	size, storedSize int
	checksum         uint32
	hasChecksum      bool
	values           int // including NULLs
	encoding         int
	// Version 1 only.
	defEncoding, repEncoding int
	// Version 2 only. The levels precede the values and are never compressed.
	defBytes, repBytes int
	uncompressed       bool
}

// parsePageHeader returns the header at the start of data, and its length.
func parsePageHeader(data []byte) (pageHeader, int, error) {
	h := pageHeader{kind: -1, size: -1, storedSize: -1, values: -1}
	t := &thrift{data: data, kind: thriftStruct}
	for id := range t.fields() {
		switch id {
		case 1:
			h.kind = t.int()
		case 2:
			h.size = t.int()
		case 3:
			h.storedSize = t.int()
		case 4:
			h.checksum, h.hasChecksum = uint32(t.int()), true
		case 5, 7:
			h.parseV1(t)
		case 8:
			h.parseV2(t)
		}
	}
	hasValues := h.kind == pageData || h.kind == pageDataV2 || h.kind == pageDictionary
	if min(h.kind, h.size, h.storedSize, h.defBytes, h.repBytes) < 0 || hasValues && h.values < 0 ||
		h.defBytes+h.repBytes > min(h.size, h.storedSize) {
		t.fail(errThrift)
	}
	return h, len(data) - len(t.data), t.err
}

// parseV1 reads the header of a version 1 data page or of a dictionary page.
func (h *pageHeader) parseV1(t *thrift) {
	for id := range t.fields() {
		switch {
		case id == 1:
			h.values = t.int()
		case id == 2:
			h.encoding = t.int()
		case id == 3 && h.kind == pageData:
			h.defEncoding = t.int()
		case id == 4:
			h.repEncoding = t.int()
		}
	}
}

func (h *pageHeader) parseV2(t *thrift) {
	for id := range t.fields() {
		switch id {
		case 1:
			h.values = t.int()
		case 4:
			h.encoding = t.int()
		case 5:
			h.defBytes = t.int()
		case 6:
			h.repBytes = t.int()
		case 7:
			h.uncompressed = !t.bool()
		}
	}
}
