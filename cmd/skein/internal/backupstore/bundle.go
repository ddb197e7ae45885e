package backupstore

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"skein/internal/files/store"
)

const bundleSuffix = ".bundle"

// Placement is the place of a file in a bundle. Bytes and SHA256 are those of the whole bundle.
type Placement struct {
	Offset int64  `json:"offset"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Bundled reports whether the file shares its object with others.
func (f File) Bundled() bool { return f.Bundle != Placement{} }

// ID tells the file from all others, also from those of its bundle.
func (f File) ID() string {
	if !f.Bundled() {
		return f.Path
	}
	return fmt.Sprintf("%s@%d", f.Path, f.Bundle.Offset)
}

// Object describes all that is stored at the file's path. A bundle can be found and checked, but has no rows of its own.
func (f File) Object() File {
	if !f.Bundled() {
		return f
	}
	return File{Path: f.Path, Bytes: f.Bundle.Bytes, SHA256: f.Bundle.SHA256}
}

// Bundle collects small files for one object. Each keeps its own checksum and encryption, so it can be read alone.
type Bundle struct {
	files []File
	data  []byte
}

// Add appends a result of RowWriter.CommitIfLarge.
func (b *Bundle) Add(f File, data []byte) {
	b.files, b.data = append(b.files, f), append(b.data, data...)
}

// Size returns the bytes of the files.
func (b *Bundle) Size() int { return len(b.data) }

// WriteBundle stores a bundle at stem with a suffix, and returns its files in order. A single file keeps its own path.
func (s *Store) WriteBundle(ctx context.Context, stem string, b *Bundle) ([]File, error) {
	switch len(b.files) {
	case 0:
		return nil, nil
	case 1:
		return b.files, s.Write(ctx, b.files[0].Path, b.data)
	}
	path := stem + bundleSuffix
	if s.keys.Encrypts() {
		path += encryptedSuffix
	}
	files, place := slices.Clone(b.files), Placement{Bytes: int64(len(b.data)), SHA256: checksum(b.data)}
	for i := range files {
		files[i].Path, files[i].Bundle = path, place
		place.Offset += files[i].Bytes
	}
	return files, s.Write(ctx, path, b.data)
}

// openBundled reads the range of a file in its bundle. In a bucket that takes one request.
func (s *Store) openBundled(ctx context.Context, f File) (_ io.ReadCloser, err error) {
	e := store.Entry{URL: s.root + f.Path, Size: f.Bundle.Bytes}
	if !store.IsObject(s.root) { // A local file opens only with its version.
		e, err = s.files.Stat(ctx, e.URL)
		if err := s.checkFound(f.Object(), e.Size, err); err != nil {
			return nil, err
		}
	}
	bundle, err := s.files.File(e)
	if err != nil {
		return nil, err
	}
	r, err := bundle.OpenRange(ctx, f.Bundle.Offset, f.Bytes)
	if err != nil {
		return nil, cmp.Or(s.Find(ctx, f), err) // A missing or truncated bundle is damage.
	}
	return r, nil
}
