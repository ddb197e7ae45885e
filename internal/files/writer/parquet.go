package writer

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/coltype"
	"skein/sqlstate"
)

// A row group ends with the batch that reaches either limit. The bytes are those of the
// values before encoding. The encoded group is held in memory until it ends.
const (
	rowGroupRows  = 256 << 10
	rowGroupBytes = 32 << 20
)

// typesKey names the footer entry that holds the SQL types of the columns, as a JSON array
// of type names. Parquet has no type for INTERVAL, JSONB and TIMESTAMP(0).
const typesKey = "skein.types"

var parquetCodecs = map[Compression]compress.Compression{
	"": compress.Codecs.Snappy, Snappy: compress.Codecs.Snappy,
	None: compress.Codecs.Uncompressed, Gzip: compress.Codecs.Gzip, Zstd: compress.Codecs.Zstd,
}

type parquetWriter struct {
	out         *bufio.Writer
	file        *file.Writer
	leaves      []*leaf
	parallelism int

	group       file.BufferedRowGroupWriter // nil between row groups
	rows, bytes int                         // of group
}

func newParquet(out io.Writer, columns *arrow.Schema, o Options) (Writer, error) {
	w := &parquetWriter{out: bufio.NewWriterSize(out, flushBytes), parallelism: o.Parallelism}
	root, err := w.structNode("schema", parquet.Repetitions.Required, columns.Fields(), nil)
	if err != nil {
		return nil, err
	}
	types := make([]string, columns.NumFields())
	for i, f := range columns.Fields() {
		types[i] = catalog.TypeName(f.Type)
	}
	encoded, err := json.Marshal(types)
	if err != nil {
		return nil, err
	}
	w.file, err = file.NewParquetWriterWithError(w.out, root, file.WithWriterProps(parquet.NewWriterProperties(
		parquet.WithRootRepetition(parquet.Repetitions.Required),
		parquet.WithCompression(parquetCodecs[o.Compression]),
		parquet.WithBatchSize(columnar.BatchRows),
	)))
	if err != nil {
		return nil, err
	}
	return w, w.file.AppendKeyValueMetadata(typesKey, string(encoded))
}

// structNode returns the schema of a struct or of the file, and adds its leaves to w.
func (w *parquetWriter) structNode(name string, repetition parquet.Repetition, fields []arrow.Field, path []int) (*schema.GroupNode, error) {
	if len(fields) == 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a Parquet file cannot hold a row without columns")
	}
	nodes := make(schema.FieldList, len(fields))
	for i, name := range uniqueNames(fields) {
		first := len(w.leaves)
		var err error
		if nodes[i], err = w.node(name, fields[i].Type, append(path[:len(path):len(path)], i)); err != nil {
			return nil, err
		}
		for _, l := range w.leaves[first:] {
			l.column = name
		}
	}
	return schema.NewGroupNode(name, repetition, nodes, -1)
}

// node returns the schema of a value. Every value is optional.
func (w *parquetWriter) node(name string, dt arrow.DataType, path []int) (schema.Node, error) {
	switch t := dt.(type) {
	case *arrow.StructType:
		return w.structNode(name, parquet.Repetitions.Optional, t.Fields(), path)
	case *arrow.ListType:
		element, err := w.node("element", t.Elem(), append(path[:len(path):len(path)], 0))
		if err != nil {
			return nil, err
		}
		return schema.ListOfWithName(name, element, parquet.Repetitions.Optional, -1)
	}
	t, ok := parquetTypeOf(dt)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "type %s cannot be written as Parquet", dt)
	}
	w.leaves = append(w.leaves, &leaf{path: path, encode: t.encode})
	return schema.NewPrimitiveNodeLogical(name, parquet.Repetitions.Optional, t.logical, t.physical, t.length, -1)
}

func (w *parquetWriter) Write(b *columnar.Batch) (err error) {
	if b.Rows() == 0 {
		return nil
	}
	if w.group == nil {
		if w.group, err = w.file.AppendBufferedRowGroupChecked(); err != nil {
			return err
		}
	}
	cols := make([]*columnar.Vector, len(b.Cols))
	for i, v := range dense(b) {
		if cols[i], err = expanded(v); err != nil {
			return err
		}
		w.bytes += valueBytes(cols[i])
	}
	if err := w.writeLeaves(cols); err != nil {
		return err
	}
	if w.rows += b.Rows(); w.rows < rowGroupRows && w.bytes < rowGroupBytes {
		return nil
	}
	err = w.group.Close()
	w.group, w.rows, w.bytes = nil, 0, 0
	return err
}

// writeLeaves encodes a batch. The chunks of a buffered row group share no state.
func (w *parquetWriter) writeLeaves(cols []*columnar.Vector) error {
	next := make(chan int, len(w.leaves))
	for i := range w.leaves {
		next <- len(w.leaves) - 1 - i
	}
	close(next)
	work := func() error {
		for i := range next {
			l := w.leaves[i]
			chunk, err := w.group.Column(i)
			if err == nil {
				err = l.write(chunk, cols[l.path[0]])
			}
			if err != nil {
				return fmt.Errorf("column %q: %w", l.column, err)
			}
		}
		return nil
	}
	if w.parallelism <= 1 {
		return work()
	}
	var workers errgroup.Group
	for range min(w.parallelism, len(w.leaves)) {
		workers.Go(work)
	}
	return workers.Wait()
}

func (w *parquetWriter) Close() error {
	if err := w.file.Close(); err != nil {
		return err
	}
	return w.out.Flush()
}

// expanded returns v without constants and dictionaries at any depth.
func expanded(v *columnar.Vector) (*columnar.Vector, error) {
	if v.Type.ID() == arrow.NULL {
		return v, nil
	}
	v, err := v.Flatten()
	if err != nil || !coltype.IsNested(v.Type) {
		return v, err
	}
	out := *v
	out.Children = make([]*columnar.Vector, len(v.Children))
	for i, child := range v.Children {
		if out.Children[i], err = expanded(child); err != nil {
			return nil, err
		}
	}
	return &out, nil
}

// valueBytes returns the size of the values of an expanded vector. It leaves out what a
// slice shares with its source.
func valueBytes(v *columnar.Vector) int {
	switch coltype.LayoutOf(v.Type) {
	case coltype.Bytes:
		return 4*v.Len + int(v.Offsets[v.Len]-v.Offsets[0])
	case coltype.List:
		if from, to := int(v.Offsets[0]), int(v.Offsets[v.Len]); from < to {
			return 4*v.Len + valueBytes(v.Children[0].Slice(from, to))
		}
	}
	n := v.Len * columnar.Width(v.Type)
	if v.Type.ID() == arrow.STRUCT {
		for _, child := range v.Children {
			n += valueBytes(child)
		}
	}
	return n
}
