package parquetread

import (
	"fmt"
	"maps"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/columnar"
)

// This file presents a footer to users. The names are those of parquet.thrift.

var (
	physicalNames   = strings.Fields("BOOLEAN INT32 INT64 INT96 FLOAT DOUBLE BYTE_ARRAY FIXED_LEN_BYTE_ARRAY")
	repetitionNames = strings.Fields("REQUIRED OPTIONAL REPEATED")
	codecNames      = strings.Fields("UNCOMPRESSED SNAPPY GZIP LZO BROTLI LZ4 ZSTD LZ4_RAW")
	encodingNames   = strings.Fields(`PLAIN GROUP_VAR_INT PLAIN_DICTIONARY RLE BIT_PACKED DELTA_BINARY_PACKED DELTA_LENGTH_BYTE_ARRAY
		DELTA_BYTE_ARRAY RLE_DICTIONARY BYTE_STREAM_SPLIT`)
	convertedNames = strings.Fields(`UTF8 MAP MAP_KEY_VALUE LIST ENUM DECIMAL DATE TIME_MILLIS TIME_MICROS TIMESTAMP_MILLIS TIMESTAMP_MICROS
		UINT_8 UINT_16 UINT_32 UINT_64 INT_8 INT_16 INT_32 INT_64 JSON BSON INTERVAL`)
	logicalNames = map[int]string{
		logicalString: "String", logicalMap: "Map", logicalList: "List", logicalEnum: "Enum", logicalDecimal: "Decimal", logicalDate: "Date",
		logicalTime: "Time", logicalTimestamp: "Timestamp", logicalInteger: "Int", logicalNull: "Null", logicalJSON: "Json", logicalUUID: "UUID",
		logicalFloat16: "Float16",
	}
	unitNames = map[arrow.TimeUnit]string{arrow.Millisecond: "MILLIS", arrow.Microsecond: "MICROS", arrow.Nanosecond: "NANOS"}
)

// nameOf returns "" for a number that has no name.
func nameOf(names []string, number int) string {
	if number < 0 || number >= len(names) {
		return ""
	}
	return names[number]
}

// Summary describes a whole file.
type Summary struct {
	CreatedBy                string
	Version, Rows, RowGroups int64
	KeyValues                map[string][]byte
}

// Summary returns what the footer says of the whole file.
func (f *File) Summary() Summary {
	s := Summary{CreatedBy: f.createdBy, Version: int64(f.version), RowGroups: int64(len(f.groups)), KeyValues: maps.Clone(f.keyValues)}
	for _, g := range f.groups {
		s.Rows += g.rows
	}
	return s
}

// Element describes a node of the schema. An absent text is empty, and an absent number is negative.
type Element struct {
	Name, Physical, Repetition, Converted, Logical string
	Length, Children, Scale, Precision, FieldID    int64
	// Type is the SQL type of a leaf, and nil for a group.
	Type arrow.DataType
}

// Elements lists the schema, depth first.
func (f *File) Elements() []Element {
	all, leaves := make([]Element, len(f.schema)), f.leaves
	for i, e := range f.schema {
		d := &all[i]
		*d = Element{
			Name: e.name, Physical: nameOf(physicalNames, e.physical), Repetition: nameOf(repetitionNames, e.repetition),
			Converted: nameOf(convertedNames, e.converted), Length: -1, Children: -1, Scale: -1, Precision: -1, FieldID: int64(e.id),
		}
		if e.hasLogicalType {
			d.Logical = e.annotation.String()
		}
		if e.physical == typeFixedBytes {
			d.Length = int64(e.length)
		}
		if e.kind == logicalDecimal {
			d.Scale, d.Precision = int64(e.scale), int64(e.precision)
		}
		if e.children > 0 || e.physical == typeGroup {
			d.Children = int64(e.children)
		} else if len(leaves) > 0 {
			d.Type, leaves = leaves[0].typ, leaves[1:]
		}
	}
	return all
}

// String returns "" for a logical type that the reader does not know.
func (a annotation) String() string {
	parameters := ""
	switch a.kind {
	case logicalDecimal:
		parameters = fmt.Sprintf("scale=%d, precision=%d", a.scale, a.precision)
	case logicalTime, logicalTimestamp:
		parameters = fmt.Sprintf("isAdjustedToUTC=%t, unit=%s", a.utc, unitNames[a.unit])
	case logicalInteger:
		parameters = fmt.Sprintf("bitWidth=%d, isSigned=%t", a.bits, !a.unsigned)
	}
	if logicalNames[a.kind] == "" {
		return ""
	}
	return logicalNames[a.kind] + "Type(" + parameters + ")"
}

// Chunk describes one leaf column in one row group. An absent number is negative.
type Chunk struct {
	Group, GroupRows, GroupColumns, GroupBytes, GroupCompressedBytes int64
	Column, Values, Nulls, Distinct                                  int64
	Physical, Codec                                                  string
	Path, Encodings                                                  []string
	DictionaryOffset, DataOffset, CompressedBytes, Bytes             int64
	BloomOffset, BloomBytes                                          int64
	// Range has the least and the greatest value. It is nil if the statistics are absent or may be wrong.
	Range *columnar.Vector
}

// Chunks calls visit for each chunk, and stops at its first error.
func (f *File) Chunks(visit func(Chunk) error) error {
	for i, g := range f.groups {
		var compressed int64
		for _, c := range g.chunks {
			compressed += c.size
		}
		for j, c := range g.chunks {
			l := f.leaves[j]
			d := Chunk{
				Group: int64(i), GroupRows: g.rows, GroupColumns: int64(len(g.chunks)), GroupBytes: g.bytes, GroupCompressedBytes: compressed,
				Column: int64(j), Values: c.values, Nulls: c.nulls, Distinct: c.distinct, Path: l.names, Physical: nameOf(physicalNames, l.element.physical),
				Codec: nameOf(codecNames, c.codec), DictionaryOffset: -1, DataOffset: c.dataOffset, CompressedBytes: c.size, Bytes: c.uncompressed,
				BloomOffset: c.bloomOffset, BloomBytes: c.bloomBytes, Range: f.valueRange(l, &c.statistics),
			}
			if c.offset != c.dataOffset {
				d.DictionaryOffset = c.offset
			}
			for number, name := range encodingNames {
				if c.encodings&(1<<number) != 0 {
					d.Encodings = append(d.Encodings, name)
				}
			}
			if err := visit(d); err != nil {
				return err
			}
		}
	}
	return nil
}
