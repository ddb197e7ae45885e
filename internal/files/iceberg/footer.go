package iceberg

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	parquetmeta "github.com/apache/arrow-go/v18/parquet/metadata"

	"skein/sqlstate"
)

// NewFile is a Parquet file that package writer has written from Append.Rows.
type NewFile struct {
	URL string
	// Partition has the text of each partition value. Values of identity partitions come from the footer instead,
	// except for text columns, because the footer omits long bounds.
	Partition []string
}

// describe returns the manifest's description of a new file.
func (a *Append) describe(ctx context.Context, f NewFile) (*contentFile, error) {
	e, err := a.store.Stat(ctx, f.URL)
	if err != nil {
		return nil, err
	}
	tail, err := readRange(ctx, a.store, e, e.Size-8, 4)
	if err != nil {
		return nil, err
	}
	length := int64(binary.LittleEndian.Uint32(tail))
	data, err := readRange(ctx, a.store, e, e.Size-8-length, length)
	if err != nil {
		return nil, err
	}
	footer, err := parquetmeta.NewFileMetaData(data, nil)
	if err != nil {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "the footer of the new file %s cannot be read: %w", f.URL, err)
	}
	c := &contentFile{Path: f.URL, Format: "PARQUET", Rows: footer.NumRows, Size: e.Size, Partition: map[string]any{}}
	for _, g := range footer.RowGroups {
		first := g.Columns[0].MetaData
		c.SplitOffsets = append(c.SplitOffsets, cmp.Or(first.GetDictionaryPageOffset(), first.DataPageOffset))
	}
	for _, column := range a.schema.Fields {
		if dt := column.Type.sqlType(); dt != nil {
			for i := range footer.Schema.NumColumns() {
				if footer.Schema.Column(i).SchemaNode().FieldID() == column.ID {
					c.addStatistics(footer, i, column.ID, dt)
				}
			}
		}
	}
	for i, p := range a.spec.Fields {
		column, name := &a.schema.Fields[a.sourceOf(p)], partitionAvroName(p)
		switch nulls, _ := c.Nulls.get(column.ID); {
		case nulls == c.Rows, p.Transform == void:
			c.Partition[name] = nil
		case a.Rows.Schema().Field(a.PartitionBy[i]).Type.ID() == arrow.STRING:
			c.Partition[name] = f.Partition[i]
		case p.Transform == identity:
			c.Partition[name] = c.partitionValue(column)
		case a.Rows.Schema().Field(a.PartitionBy[i]).Type.ID() == arrow.DECIMAL128:
			c.Partition[name], err = fixedDecimal(f.Partition[i], column.Type.sqlType().(*arrow.Decimal128Type))
			if err != nil {
				return nil, err
			}
		default:
			c.Partition[name], err = strconv.ParseInt(f.Partition[i], 10, 64)
			if err != nil {
				return nil, err
			}
		}
	}
	return c, nil
}

// addStatistics merges the statistics of a Parquet column over all row groups.
func (c *contentFile) addStatistics(footer *parquetmeta.FileMetaData, column int, id int32, dt arrow.DataType) {
	var size, nulls int64
	var bounds [][]byte
	complete := true
	physical := footer.Schema.Column(column).PhysicalType()
	for _, g := range footer.RowGroups {
		chunk := g.Columns[column].MetaData
		s := chunk.Statistics
		size, nulls = size+chunk.TotalCompressedSize, nulls+s.GetNullCount()
		if s.IsSetMinValue() && s.IsSetMaxValue() {
			bounds = append(bounds, s.MinValue, s.MaxValue)
		} else if s.GetNullCount() < g.NumRows {
			complete = false // The row group has a NaN or a long value.
		}
	}
	c.ColumnSizes = append(c.ColumnSizes, pair[int64]{id, size})
	c.Values = append(c.Values, pair[int64]{id, c.Rows})
	c.Nulls = append(c.Nulls, pair[int64]{id, nulls})
	if complete && (dt.ID() == arrow.FLOAT32 || dt.ID() == arrow.FLOAT64) {
		c.NaNs = append(c.NaNs, pair[int64]{id, 0})
	}
	if !complete || len(bounds) == 0 {
		return
	}
	// Iceberg's binary form is Parquet's, except for decimals.
	compare := bytes.Compare
	switch {
	case dt.ID() == arrow.DECIMAL128:
		for i, b := range bounds {
			if physical != parquet.Types.FixedLenByteArray {
				slices.Reverse(b)
			}
			bounds[i] = shortest(b)
		}
		compare = func(a, b []byte) int { return signed(a).Cmp(signed(b)) }
	case physical == parquet.Types.Int32 || physical == parquet.Types.Int64:
		compare = func(a, b []byte) int { return cmp.Compare(fromBound(dt, a).(int64), fromBound(dt, b).(int64)) }
	case physical == parquet.Types.Float || physical == parquet.Types.Double:
		compare = func(a, b []byte) int {
			x, y := fromBound(dt, a).(float64), fromBound(dt, b).(float64)
			return cmp.Or(cmp.Compare(x, y), cmp.Compare(math.Copysign(1, x), math.Copysign(1, y))) // -0 precedes 0.
		}
	}
	c.Lower = append(c.Lower, pair[[]byte]{id, slices.MinFunc(bounds, compare)})
	c.Upper = append(c.Upper, pair[[]byte]{id, slices.MaxFunc(bounds, compare)})
}

// partitionValue returns the Avro form of the only value that a column has in the file.
func (c *contentFile) partitionValue(column *field) any {
	bound, _ := c.Lower.get(column.ID)
	dt := column.Type.sqlType()
	switch t := dt.(type) {
	case *arrow.FixedSizeBinaryType:
		return bound
	case *arrow.Decimal128Type:
		return append(bytes.Repeat([]byte{byte(int8(bound[0]) >> 7)}, decimalBytes(t)-len(bound)), bound...)
	}
	return fromBound(dt, bound)
}

// fixedDecimal returns the Avro form of a decimal, whose text has all digits of the scale.
func fixedDecimal(text string, t *arrow.Decimal128Type) ([]byte, error) {
	whole, fraction, _ := strings.Cut(text, ".")
	n, ok := new(big.Int).SetString(whole+fraction, 10)
	if !ok || len(fraction) != int(t.Scale) {
		return nil, sqlstate.New(sqlstate.InternalError, "the partition value %q is no %s", text, t)
	}
	size := decimalBytes(t)
	return n.Mod(n, new(big.Int).Lsh(big.NewInt(1), uint(8*size))).FillBytes(make([]byte, size)), nil
}

// decimalBytes is the least length that holds all values of a decimal type.
func decimalBytes(t *arrow.Decimal128Type) int {
	return int(math.Ceil((float64(t.Precision)*math.Log2(10) + 1) / 8))
}
