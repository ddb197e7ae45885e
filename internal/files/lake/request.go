package lake

import (
	"context"

	"skein/internal/files/store"
)

// Opener finds a snapshot of a table. It runs for every statement, so it leaves the reading
// of logs and manifests for later. It reaches files only through s.
type Opener func(ctx context.Context, s *store.Store, r Request) (*Table, error)

// Request names a snapshot.
type Request struct {
	// Path is the table as the user has written it.
	Path string
	// At is a Delta version or the id of an Iceberg snapshot. It is nil for the current one.
	At *int64
	// Cache may be nil.
	Cache *Cache
}

// Table is a snapshot that has been found but not read.
type Table struct {
	// Key differs whenever the result of Load may differ. It is a key of a cache, and
	// usually has the URL, size and version of the metadata files.
	Key  string
	Load func(ctx context.Context) (*Snapshot, error)
	// Loan has a catalog's keys for the table's files. It may be nil.
	Loan *store.Loan
}
