// Package avroread reads Avro object container files into vectors of SQL types, and single messages as JSON.
//
// A stream holds one block and one batch. It checks every value against its SQL type, and trusts no count or size. The
// package decodes the format itself, because the Avro library used for Iceberg's manifests returns Go values row by
// row, and refuses schemas with invalid defaults, which many writers accept.
package avroread

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/klauspost/compress/snappy"

	"skein/catalog"
	"skein/columnar"
	"skein/internal/files/source"
	"skein/internal/files/unpack"
	"skein/sqlstate"
)

// Magic is the first bytes of a file.
const Magic = "Obj\x01"

const (
	maxHeaderBytes = 16 << 20
	maxBlockBytes  = 256 << 20 // as stored, and after decompression
	batchBytes     = 8 << 20   // the size at which a batch ends
	syncBytes      = 16
)

// codecs has the codecs that are streams.
var codecs = map[string]string{"deflate": unpack.Deflate, "zstandard": unpack.Zstd, "bzip2": unpack.Bzip2, "xz": unpack.XZ}

// Content opens the bytes of a file from their start.
type Content func(context.Context) (io.ReadCloser, error)

// File is the header of an Avro file. It has one part, and is safe for concurrent use.
type File struct {
	content Content
	size    int64
	limit   unpack.Limit
	root    *node
	rows    int64 // an estimate
}

// Open reads the header. The limit applies to the blocks of the file, which has size bytes.
// With numerics, decimals of more than 38 digits have that type.
// Errors do not name the file.
func Open(ctx context.Context, content Content, size int64, limit unpack.Limit, numerics bool) (*File, error) {
	f := &File{content: content, size: size, limit: limit}
	s, err := f.open(ctx)
	if err != nil {
		return nil, err
	}
	f.root, err = parseSchema(s.schema, numerics)
	if err == nil {
		var count, length int64
		if count, length, err = s.blockHeader(); err == io.EOF {
			err = nil
		} else {
			f.rows = int64(min(float64(count)*max(1, float64(size-s.headerBytes)/float64(length+syncBytes+2)), 1<<50))
		}
	}
	return f, errors.Join(damaged("", err), s.Close())
}

// Schema returns the columns with their public SQL types.
func (f *File) Schema() *arrow.Schema {
	fields := slices.Clone(f.root.typ.(*arrow.StructType).Fields())
	for i, n := range f.root.children {
		fields[i].Nullable = n.nullable()
	}
	return arrow.NewSchema(fields, nil)
}

// RowGroups returns the only part.
func (f *File) RowGroups() []source.Part {
	bounds := make([]source.Bounds, len(f.root.children))
	for i, n := range f.root.children {
		bounds[i].AllNull = n.kind == kindNull
	}
	return []source.Part{{Rows: f.rows, Bytes: f.size, Bounds: bounds}}
}

// Read returns the given columns, each at most once, in their physical types. Without
// parts it returns no rows.
func (f *File) Read(ctx context.Context, parts, columns []int, _ int) (source.Batches, error) {
	s, err := f.open(ctx)
	if err != nil {
		return nil, err
	}
	s.ended, s.columns = len(parts) == 0, make([]*column, len(f.root.children))
	for _, c := range columns {
		n := f.root.children[c]
		s.columns[c] = newColumn(n, catalog.PhysicalType(n.typ))
		s.batch.Cols = append(s.batch.Cols, &s.columns[c].Vector)
	}
	return s, nil
}

type stream struct {
	ctx  context.Context
	file *File
	raw  io.Closer
	in   *bufio.Reader

	schema       []byte
	codec        string
	sync         [syncBytes]byte
	headerBytes  int64           // approximate
	decompressor *unpack.Decoder // nil for null and snappy

	stored, block bytes.Buffer
	expanded      int64 // bytes of all blocks so far
	decoder       decoder
	left, row     int64 // rows in the block, and before the next one
	ended         bool
	err           error

	columns []*column // by field; nil if it is skipped
	batch   columnar.Batch
}

func (f *File) open(ctx context.Context) (*stream, error) {
	raw, err := f.content(ctx)
	if err != nil {
		return nil, err
	}
	s := &stream{ctx: ctx, file: f, raw: raw, in: bufio.NewReaderSize(raw, 64<<10)}
	if err := s.readHeader(); err != nil {
		return nil, errors.Join(damaged("", err), s.Close())
	}
	return s, nil
}

func (s *stream) readHeader() error {
	if head, err := s.take(int64(len(Magic))); err != nil {
		return err
	} else if string(head) != Magic {
		return errors.New("it does not start with the header of a container file")
	}
	text := func() ([]byte, error) {
		n, err := binary.ReadVarint(s.in)
		if err != nil {
			return nil, err
		}
		s.headerBytes += 1 + min(max(n, 0), maxHeaderBytes)
		if s.headerBytes > maxHeaderBytes {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "the Avro header has more than %d MiB", maxHeaderBytes>>20)
		}
		return s.take(n)
	}
	for {
		count, err := binary.ReadVarint(s.in)
		if err == nil && count < 0 {
			count = -count
			_, err = binary.ReadVarint(s.in) // the size in bytes
		}
		if err != nil {
			return err
		}
		if count <= 0 {
			break
		}
		for range count {
			p, err := text()
			key := string(p)
			if err == nil {
				p, err = text()
			}
			switch {
			case err != nil:
				return err
			case key == "avro.schema":
				s.schema = slices.Clone(p)
			case key == "avro.codec" && string(p) != "null":
				s.codec = string(p)
			}
		}
	}
	if codec := codecs[s.codec]; codec != "" {
		s.decompressor = unpack.NewDecoder(s.ctx, codec)
	} else if s.codec != "" && s.codec != "snappy" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "the Avro codec %.40q is not supported", s.codec).
			WithHint("Write the file with deflate, snappy, zstandard, bzip2 or xz.")
	}
	_, err := io.ReadFull(s.in, s.sync[:])
	return err
}

// take reads n bytes into s.stored, which grows only as they arrive.
func (s *stream) take(n int64) ([]byte, error) {
	if n < 0 {
		return nil, errors.New("a size is negative")
	}
	s.stored.Reset()
	_, err := io.CopyN(&s.stored, s.in, n)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return s.stored.Bytes(), err
}

// blockHeader returns io.EOF at the end of the file.
func (s *stream) blockHeader() (count, length int64, err error) {
	if count, err = binary.ReadVarint(s.in); err != nil {
		return 0, 0, err
	}
	switch length, err = binary.ReadVarint(s.in); {
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	case err != nil:
	case count < 0 || length < 0:
		err = errors.New("a block has a negative count or size")
	case length > maxBlockBytes:
		err = errLargeBlock()
	}
	return count, length, err
}

func errLargeBlock() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "an Avro block has more than %d MiB", maxBlockBytes>>20).
		WithHint("Unless the file is damaged, write it with a smaller sync interval.")
}

// nextBlock returns io.EOF at the end of the file.
func (s *stream) nextBlock() error {
	count, length, err := s.blockHeader()
	if err != nil {
		return err
	}
	data, err := s.take(length + syncBytes)
	if err != nil {
		return err
	}
	if !bytes.HasSuffix(data, s.sync[:]) {
		return errors.New("a block does not end with the file's marker")
	}
	if data, err = s.decompress(data[:length]); err != nil {
		return err
	}
	s.decoder.rest, s.left = data, count
	if count > int64(len(data)) && count > maxBlockBytes {
		return fmt.Errorf("a block of %d bytes cannot have %d rows", len(data), count)
	}
	s.expanded += max(int64(len(data)), count) // A row of nulls has no bytes.
	return s.file.limit.Check(s.file.size, s.expanded)
}

func (s *stream) decompress(data []byte) ([]byte, error) {
	s.block.Reset()
	switch {
	case s.codec == "":
		return data, nil
	case s.decompressor != nil:
		err := s.decompressor.Reset(bytes.NewReader(data))
		if err == nil {
			_, err = s.block.ReadFrom(io.LimitReader(s.decompressor, maxBlockBytes+1))
		}
		if err == nil && s.block.Len() > maxBlockBytes {
			err = errLargeBlock()
		}
		return s.block.Bytes(), err
	}
	const maxSnappyRatio = 32 // Three bytes copy at most 64.
	end := max(len(data)-crc32.Size, 0)
	n, err := snappy.DecodedLen(data[:end])
	if err != nil || n/maxSnappyRatio > end {
		return nil, errors.New("the snappy data has an impossible size")
	} else if n > maxBlockBytes {
		return nil, errLargeBlock()
	}
	s.block.Grow(n)
	plain, err := snappy.Decode(s.block.AvailableBuffer()[:n], data[:end])
	if err == nil && crc32.ChecksumIEEE(plain) != binary.BigEndian.Uint32(data[end:]) {
		err = errors.New("the checksum of a block is wrong")
	}
	return plain, err
}

// Next implements source.Batches.
func (s *stream) Next() (*columnar.Batch, error) {
	if s.err == nil {
		s.err = s.fill()
	}
	if s.err != nil || s.batch.Len == 0 {
		return nil, s.err
	}
	return &s.batch, nil
}

func (s *stream) fill() error {
	d, fields := &s.decoder, s.file.root.children
	s.batch.Len, d.used = 0, 0
	s.eachColumn((*column).reset)
	for !s.ended {
		if s.left == 0 && len(d.rest) > 0 {
			return damaged(fmt.Sprintf("after row %d: ", s.row), errors.New("a block has more bytes than its rows"))
		}
		if s.batch.Len == columnar.BatchRows || d.used >= batchBytes {
			break
		}
		if s.left == 0 {
			err := s.ctx.Err()
			if err == nil {
				err = s.nextBlock()
			}
			s.ended = err == io.EOF
			if err != nil && !s.ended {
				return damaged(fmt.Sprintf("after row %d: ", s.row), err)
			}
			continue
		}
		s.left, s.row, s.batch.Len = s.left-1, s.row+1, s.batch.Len+1
		for i, c := range s.columns {
			if c != nil {
				d.value(c)
			} else {
				d.skip(fields[i])
			}
			if !d.fits() {
				return damaged(fmt.Sprintf("row %d, column %q: ", s.row, s.file.root.typ.(*arrow.StructType).Field(i).Name), d.err)
			}
		}
	}
	s.eachColumn((*column).finish)
	return s.ctx.Err()
}

func (s *stream) eachColumn(do func(*column)) {
	for _, c := range s.columns {
		if c != nil {
			do(c)
		}
	}
}

// Close implements source.Batches.
func (s *stream) Close() error {
	if s.decompressor != nil {
		s.decompressor.Close()
	}
	return s.raw.Close()
}

// damaged adds a place to an error. An error without a SQLSTATE describes damage.
func damaged(place string, err error) error {
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if coded, ok := errors.AsType[*sqlstate.Error](err); ok {
		placed := *coded
		placed.Message = place + coded.Message
		return &placed
	}
	return sqlstate.New(sqlstate.DataCorrupted, "%sthe Avro file is damaged or incomplete: %w", place, err).WithHint("Copy or write it again.")
}
