package lake

import (
	"context"
	"time"

	"skein/internal/files/store"
)

// Opener finds a snapshot of a table. It runs for every statement, so it leaves the reading
// of logs and manifests for later. It reaches files only through s.
type Opener func(ctx context.Context, s *store.Store, r Request) (*Table, error)

// Request names a snapshot by one of At, Time and Ref, or else the current one.
type Request struct {
	// Path is the table as the user has written it.
	Path string
	// At is a Delta version or the id of an Iceberg snapshot.
	At *int64
	// Time is when the snapshot was current.
	Time time.Time
	// Ref is the name of an Iceberg tag or branch. RefType is "tag", "branch", or empty for either.
	Ref, RefType string
	// Cache may be nil.
	Cache *Cache
}

// Table is a snapshot that has been found but not read.
type Table struct {
	// Key differs whenever the result of Load may differ. It is a key of a cache, and
	// usually has the URL, size and version of the metadata files.
	Key  string
	Load func(ctx context.Context) (*Snapshot, error)
	// Credentials are those that a catalog vended for the table's files, or nil.
	Credentials *store.VendedCredentials
	// History returns the list "snapshots", "history" or "refs" of the table. Delta has only one list.
	History func(ctx context.Context, list string) (*History, error)
}
