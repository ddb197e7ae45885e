// Package source defines what the readers of all file formats share: a file that is
// read by byte ranges, its parts, and a stream of batches.
package source

import (
	"context"
	"io"

	"skein/columnar"
)

// File is a local file or an object in a store. It is safe for concurrent use.
type File interface {
	// Name is the path or URL that errors show. Its extension and its key=value folders determine how the file is read.
	Name() string
	// Size is the length in bytes.
	Size() int64
	// OpenRange reads length bytes from offset, which must lie within Size. The reader
	// fails, and does not end early, if the file has changed or a transfer breaks off.
	OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error)
}

// Prefetcher is a remote File with a cache.
type Prefetcher interface {
	// Prefetch downloads a range into the cache. A concurrent OpenRange waits for that download.
	Prefetch(ctx context.Context, offset, length int64) error
	// PrefetchBytes is how much one reader may have prefetched and not yet read.
	PrefetchBytes() int64
}

// Part is a piece of a file that can be read alone: a Parquet row group, or all of a
// file in another format.
type Part struct {
	Rows  int64 // an estimate, except for Parquet
	Bytes int64 // as stored
	// Bounds has one entry for each column of the schema.
	Bounds []Bounds
}

// Bounds describes the values of a column in a part. The zero value promises nothing.
type Bounds struct {
	// Range is nil or has two rows of the column's physical type. No value is less than
	// the first or greater than the second, in SQL's order.
	Range   *columnar.Vector
	NoNulls bool
	AllNull bool
	// Holds is nil, or reports false only if no value equals one in the form of package datum.
	Holds func(value any) bool
}

// Batches is a stream of rows in physical types. It is used by one goroutine at a time.
type Batches interface {
	// Next returns the next rows, or nil at the end. The batch is not empty and has no
	// selection. It is valid until the next call of Next or Close. Vectors may be
	// constants or have a dictionary. Text is valid UTF-8 without NUL.
	Next() (*columnar.Batch, error)
	// Close ends the stream and waits for its goroutines.
	Close() error
}
