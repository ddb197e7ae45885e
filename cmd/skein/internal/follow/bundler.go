package follow

import (
	"context"
	"fmt"
	"sync"

	"skein/cmd/skein/internal/archive"
	"skein/cmd/skein/internal/backupstore"
)

// bundleBytes is the size at which a bundle is written. It keeps the upload to one request.
const bundleBytes = 4 << 20

// bundler stores the last files of several transfers as one object, and only then marks them as done.
// It is safe for concurrent use.
type bundler struct {
	store  *backupstore.Store
	record int64

	mu      sync.Mutex
	bundle  backupstore.Bundle
	waiting []*transfer // one for each file
}

// add takes over a transfer. The caller may not touch it until all calls have ended.
func (b *bundler) add(ctx context.Context, t *transfer, file backupstore.File, data []byte) error {
	b.mu.Lock()
	b.bundle.Add(file, data)
	b.waiting = append(b.waiting, t)
	b.mu.Unlock()
	return b.flush(ctx, bundleBytes)
}

// flush writes the bundle if it has at least some size. After a failure, its transfers run again.
func (b *bundler) flush(ctx context.Context, size int) error {
	bundle, waiting := b.take(size)
	files, err := b.store.WriteBundle(ctx, archive.RowsPath(b.record), &bundle)
	if err != nil {
		return fmt.Errorf("storing rows: %w", err)
	}
	for i, t := range waiting {
		t.files, t.done = append(t.files, files[i]), true
	}
	return nil
}

func (b *bundler) take(size int) (bundle backupstore.Bundle, waiting []*transfer) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.bundle.Size() >= size {
		bundle, waiting, b.bundle, b.waiting = b.bundle, b.waiting, backupstore.Bundle{}, nil
	}
	return bundle, waiting
}
