// Package parquetread reads Parquet files into vectors of SQL types.
//
// It verifies page checksums and checks every value against its SQL type. A damaged file
// yields an error that names the file, the row group (counted from 0) and the column.
// A stream holds a bounded read-ahead buffer, one batch, and for each column one page
// and one dictionary.
//
// The package decodes the format itself. The reader of arrow-go ignores checksums,
// allocates by unchecked counts, panics on unknown logical types, and cannot bound a
// batch by bytes.
package parquetread

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/source"
	"skein/sqlstate"
)

const (
	magic          = "PAR1"
	encryptedMagic = "PARE"
	// tailBytes is the size of the first request, which usually covers the footer.
	tailBytes      = 64 << 10
	maxFooterBytes = 256 << 20
)

// File is the parsed footer of a Parquet file. It is safe for concurrent use.
type File struct {
	source source.File
	*footer
	fields   []arrow.Field
	columns  []*node
	leaves   []*leaf
	variants []declaredVariant
	notices  []string // about variants
	numerics bool     // see OpenWith
}

// Open reads the footer. It also reads the INT96 columns whose precision the footer does not record.
func Open(ctx context.Context, src source.File) (*File, error) { return OpenWith(ctx, src, false) }

// OpenWith is Open. With numerics, decimals of more than 38 digits have that type.
func OpenWith(ctx context.Context, src source.File, numerics bool) (*File, error) {
	f := &File{source: src, numerics: numerics}
	if err := guarded(func() error { return f.readFooter(ctx) }); err != nil {
		return nil, f.failure("", err)
	}
	return f, nil
}

// Schema returns the columns with their public SQL types.
func (f *File) Schema() *arrow.Schema { return arrow.NewSchema(f.fields, nil) }

// IsUint64 reports whether a column has one leaf, whose decimals are stored as unsigned 64-bit integers.
func (f *File) IsUint64(column int) bool {
	c := f.columns[column]
	e := &f.leaves[c.first].element
	return c.end == c.first+1 && e.kind == logicalInteger && e.physical == typeInt64 && e.unsigned
}

// Identity is a field's metadata besides its name and its type.
type Identity struct {
	// ID is the field id of a column or of a struct's field. It is negative if there is none.
	ID int
	// Untyped says that the field has Parquet's null type, which is read as text.
	Untyped bool
	Parts   []Identity // of a list or a struct
	node    *node
}

// Identities returns the Identity of each column.
func (f *File) Identities() []Identity { return f.identities(f.columns) }

func (f *File) identities(nodes []*node) (all []Identity) {
	for _, n := range nodes {
		untyped := len(n.children) == 0 && f.leaves[n.first].element.kind == logicalNull
		all = append(all, Identity{n.id, untyped, f.identities(n.children), n})
	}
	return all
}

func (f *File) readFooter(ctx context.Context) error {
	size := f.source.Size()
	data := make([]byte, min(size, tailBytes))
	if size >= 12 {
		if err := readAt(ctx, f.source, data, size-int64(len(data))); err != nil {
			return err
		}
	}
	if bytes.HasSuffix(data, []byte(encryptedMagic)) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "encrypted Parquet files are not supported")
	}
	if !bytes.HasSuffix(data, []byte(magic)) {
		return sqlstate.New(sqlstate.DataCorrupted, "the file does not end with a Parquet footer").
			WithHint("Check that the file is complete and in Parquet format.")
	}
	length := int(binary.LittleEndian.Uint32(data[len(data)-8:]))
	data = data[:len(data)-8]
	switch missing := length - len(data); {
	case int64(length) > size-12:
		return errors.New("the footer is longer than the file")
	case length > maxFooterBytes:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "the footer has %d bytes, and the limit is %d", length, maxFooterBytes)
	case missing > 0:
		data = append(make([]byte, missing, length), data...)
		if err := readAt(ctx, f.source, data[:missing], size-8-int64(length)); err != nil {
			return err
		}
	}
	var err error
	f.footer, err = parseFooter(data[len(data)-length:])
	if err != nil {
		return fmt.Errorf("the footer cannot be read: %w", err)
	}
	if err := f.buildSchema(); err != nil {
		return err
	}
	for i, g := range f.groups {
		if len(g.chunks) != len(f.leaves) {
			return fmt.Errorf("row group %d has %d columns instead of %d", i, len(g.chunks), len(f.leaves))
		}
	}
	return f.chooseInt96Units(ctx)
}

// chooseInt96Units gives nanoseconds to the INT96 columns whose values fit them. The
// others keep microseconds, which reach beyond the years 1677 to 2262.
func (f *File) chooseInt96Units(ctx context.Context) error {
	for _, l := range f.leaves {
		if !l.unitUnknown {
			continue
		}
		// The types of lists and structs refer to this one, so it changes in place.
		stamp := l.typ.(*arrow.TimestampType)
		stamp.Unit = arrow.Nanosecond
		if err := f.scanLeaf(ctx, l); sqlstate.CodeOf(err) == sqlstate.DatetimeOverflow {
			stamp.Unit = arrow.Microsecond
		} else if err != nil {
			return fmt.Errorf("column %q: %w", l.path, err)
		}
	}
	return nil
}

func (f *File) scanLeaf(ctx context.Context, l *leaf) error {
	c := &column{leaf: l, pages: pages{window: readAhead}}
	for _, g := range f.groups {
		if g.rows == 0 {
			continue
		}
		err := c.start(f, &g.chunks[l.first], g.rows)
		for err == nil && !c.exhausted() {
			err = c.fill(ctx, parallelBatchRows, batchBytes)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// errPanic marks a panic that guarded has recovered.
var errPanic = errors.New("the data cannot be decoded")

// guarded turns a panic into an error. The libraries for compression and flatbuffers
// run on untrusted bytes.
func guarded(f func() error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", errPanic, r)
		}
	}()
	return f()
}

// failure adds the file's name and a place in it to an error. An error without a
// SQLSTATE describes damage.
func (f *File) failure(place string, err error) error {
	var read readError
	var coded *sqlstate.Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &read) && (errors.As(err, &coded) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded)):
		return read.error
	case read.error != nil:
		return sqlstate.New(sqlstate.IOError, "%s cannot be read: %w", f.source.Name(), read.error)
	case errors.As(err, &coded):
		named := *coded
		named.Message = f.source.Name() + place + ": " + coded.Message
		return &named
	}
	return sqlstate.New(sqlstate.DataCorrupted, "%s%s: %w", f.source.Name(), place, err).
		WithHint("The file is damaged. Copy or write it again.")
}
