package writer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"sync/atomic"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/compress"
	"github.com/apache/arrow-go/v18/parquet/metadata"
	"github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/klauspost/compress/s2"
	"golang.org/x/sync/errgroup"

	"skein/catalog"
	"skein/columnar"
	"skein/sqlstate"
)

// A row group ends with the batch that reaches either limit. The bytes are those of the
// values and levels before encoding.
const (
	rowGroupRows  = 128 << 10
	rowGroupBytes = 32 << 20
)

// maxDepth is the deepest nesting whose levels fit into a byte.
const maxDepth = 127

const parquetMagic = "PAR1"

// typesKey names the footer entry that holds the SQL types of the columns, as a JSON array
// of type names. Parquet has no type for INTERVAL, JSONB and TIMESTAMP(0).
const typesKey = "skein.types"

// variantsKey names the footer entry that lists the leaves whose JSON stands for a variant, as a JSON array of positions.
// Without it, they would sort as text when they are read back, and their elements would count from 0.
const variantsKey = "skein.variants"

var parquetCodecs = map[Compression]compress.Compression{
	"": compress.Codecs.Snappy, Snappy: compress.Codecs.Snappy,
	None: compress.Codecs.Uncompressed, Gzip: compress.Codecs.Gzip, Zstd: compress.Codecs.Zstd,
}

// parquetWriter collects a row group and then encodes its columns in parallel. Arrow's
// library builds the schema and the footer. Its page writer is not used, because it takes
// several times as long and writes no checksums.
type parquetWriter struct {
	out      io.Writer
	offset   int64
	footer   *metadata.FileMetaDataBuilder
	leaves   []*leaf
	variants []int          // see variantsKey
	encoders []chunkEncoder // one for each goroutine
	rows     int            // of the current row group
	groups   int
	lists    int // around the node that is being built
}

func newParquet(out io.Writer, columns *arrow.Schema, o Options) (Writer, error) {
	w := &parquetWriter{out: out}
	root, err := w.structNode("schema", parquet.Repetitions.Required, columns.Fields(), Field{ID: -1, Children: o.Fields}, nil)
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
	codec, err := compress.GetCodec(parquetCodecs[o.Compression])
	if err != nil {
		return nil, err
	}
	encode := codec.Encode
	if parquetCodecs[o.Compression] == compress.Codecs.Snappy {
		encode = s2.EncodeSnappy // Arrow's codec takes a slower setting
	}
	for range max(1, min(o.Parallelism, len(w.leaves))) {
		w.encoders = append(w.encoders, chunkEncoder{compress: encode})
	}
	properties := parquet.NewWriterProperties(parquet.WithCompression(parquetCodecs[o.Compression]), parquet.WithCreatedBy("skein"))
	w.footer = metadata.NewFileMetadataBuilder(schema.NewSchema(root), properties, nil)
	if err := w.footer.AppendKeyValueMetadata(typesKey, string(encoded)); err != nil {
		return nil, err
	}
	if err := w.listVariants(); err != nil {
		return nil, err
	}
	return w, w.emit([]byte(parquetMagic))
}

func (w *parquetWriter) listVariants() error {
	if w.variants == nil {
		return nil
	}
	encoded, err := json.Marshal(w.variants)
	if err != nil {
		return err
	}
	return w.footer.AppendKeyValueMetadata(variantsKey, string(encoded))
}

// structNode returns the schema of a struct or of the file, and adds its leaves to w.
func (w *parquetWriter) structNode(name string, repetition parquet.Repetition, fields []arrow.Field, own Field, path []int) (*schema.GroupNode, error) {
	if len(fields) == 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "a Parquet file cannot hold a row without columns")
	}
	nodes := make(schema.FieldList, len(fields))
	for i, name := range uniqueNames(fields) {
		first := len(w.leaves)
		var err error
		nodes[i], err = w.node(name, fields[i].Type, fieldAt(own.Children, i), append(path[:len(path):len(path)], i))
		if err != nil {
			return nil, err
		}
		for _, l := range w.leaves[first:] {
			l.column = name
		}
	}
	return schema.NewGroupNode(name, repetition, nodes, own.ID)
}

// node returns the schema of a value. Every value is optional in the file, even if own requires it.
func (w *parquetWriter) node(name string, dt arrow.DataType, own Field, path []int) (schema.Node, error) {
	first := len(w.leaves)
	n, err := w.optionalNode(name, dt, own, path)
	if err == nil && own.Required {
		l := w.leaves[first]
		l.required = append(l.required, len(path)-1+w.lists)
	}
	return n, err
}

func (w *parquetWriter) optionalNode(name string, dt arrow.DataType, own Field, path []int) (schema.Node, error) {
	if len(path) > maxDepth {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "a type nested more than %d deep cannot be written as Parquet", maxDepth)
	}
	switch t := dt.(type) {
	case *arrow.StructType:
		return w.structNode(name, parquet.Repetitions.Optional, t.Fields(), own, path)
	case *arrow.ListType:
		if own.Map {
			return w.mapNode(name, t.Elem(), own, path)
		}
		first := len(w.leaves)
		w.lists++
		element, err := w.node("element", t.Elem(), fieldAt(own.Children, 0), append(path[:len(path):len(path)], 0))
		w.lists--
		if err != nil {
			return nil, err
		}
		for _, l := range w.leaves[first:] {
			l.lists++
		}
		return schema.ListOfWithName(name, element, parquet.Repetitions.Optional, own.ID)
	}
	t, ok := parquetTypeOf(dt)
	if !ok {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "type %s cannot be written as Parquet", dt)
	}
	if own.Variant {
		w.variants = append(w.variants, len(w.leaves))
	}
	w.leaves = append(w.leaves, &leaf{path: path, parquetType: t})
	return schema.NewPrimitiveNodeLogical(name, parquet.Repetitions.Optional, t.logical, t.physical, t.width, own.ID)
}

func (w *parquetWriter) Write(b *columnar.Batch) error {
	if b.Rows() == 0 {
		return nil
	}
	cols, size := make([]*columnar.Vector, len(b.Cols)), 0
	for i, v := range dense(b) {
		var err error
		cols[i], err = expanded(v)
		if err != nil {
			return err
		}
	}
	for _, l := range w.leaves {
		start := len(l.def)
		if err := l.collect(cols[l.path[0]]); err != nil {
			return fmt.Errorf("column %q: %w", l.column, err)
		}
		for _, level := range l.required {
			if bytes.IndexByte(l.def[start:], byte(level)) >= 0 {
				return sqlstate.New(sqlstate.NotNullViolation, "column %q has a NULL where the table requires a value", l.column).
					About(sqlstate.Object{Column: l.column})
			}
		}
		if !l.dropOmitted(start) {
			return fmt.Errorf("column %q: %w", l.column, errNullKey)
		}
		size += l.size().bytes()
	}
	w.rows += b.Rows()
	if w.rows < rowGroupRows && size < rowGroupBytes {
		return nil
	}
	return w.writeRowGroup()
}

func (w *parquetWriter) writeRowGroup() error {
	chunks, err := w.encodeLeaves()
	if err != nil {
		return err
	}
	group := w.footer.AppendRowGroup()
	group.SetNumRows(w.rows)
	for _, c := range chunks {
		if err := c.describe(group.NextColumnChunk(), w.offset); err != nil {
			return err
		}
		if err := w.emit(c.data); err != nil {
			return err
		}
	}
	w.rows, w.groups = 0, w.groups+1
	return group.Finish(0, int16(w.groups-1)) // only encryption uses the ordinal, so it may wrap
}

// encodeLeaves encodes and empties the leaves. It starts with the largest, so that the
// goroutines finish together.
func (w *parquetWriter) encodeLeaves() ([]chunk, error) {
	order := make([]int, len(w.leaves))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return w.leaves[b].size().bytes() - w.leaves[a].size().bytes() })
	chunks := make([]chunk, len(w.leaves))
	var next atomic.Int64
	work := func(e *chunkEncoder) (err error) {
		for at := int(next.Add(1)) - 1; at < len(order); at = int(next.Add(1)) - 1 {
			l := w.leaves[order[at]]
			chunks[order[at]], err = e.encode(l)
			if err != nil {
				return fmt.Errorf("column %q: %w", l.column, err)
			}
			l.reset()
		}
		return nil
	}
	var others errgroup.Group
	for i := 1; i < len(w.encoders); i++ {
		others.Go(func() error { return work(&w.encoders[i]) })
	}
	return chunks, cmp.Or(work(&w.encoders[0]), others.Wait())
}

func (w *parquetWriter) emit(p []byte) error {
	n, err := w.out.Write(p)
	w.offset += int64(n)
	return err
}

func (w *parquetWriter) Close() error {
	if w.rows > 0 {
		if err := w.writeRowGroup(); err != nil {
			return err
		}
	}
	footer, err := w.footer.Finish()
	if err != nil {
		return err
	}
	data, err := footer.Serialize(context.Background()) // to memory
	if err != nil {
		return err
	}
	return w.emit(append(binary.LittleEndian.AppendUint32(data, uint32(len(data))), parquetMagic...))
}
