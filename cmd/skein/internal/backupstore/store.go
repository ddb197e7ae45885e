package backupstore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sync/errgroup"

	"skein/internal/base/abspath"
	"skein/internal/files/store"
	"skein/sqlstate"
)

const (
	// maxSmallFile bounds a file that is read into memory.
	maxSmallFile = 1 << 30
	// SmallRequests is how many files are looked up or removed at a time.
	SmallRequests = 16
)

// Config names a location and its keys.
type Config struct {
	Location string // a folder, or s3://bucket/prefix
	S3       store.S3
	Keys     Keys
	// Create makes a missing folder, which only its owner can read because a manifest has password hashes.
	Create bool
}

// Store is an open location. All names are relative to its root. It is safe for concurrent use.
type Store struct {
	root  string
	files *store.Store
	keys  Keys
}

// Open opens a location. It contacts no object store.
func Open(c Config) (_ *Store, err error) {
	root := c.Location
	if !strings.Contains(root, "://") {
		if root, err = abspath.Of(root); err == nil && c.Create {
			err = os.MkdirAll(root, 0o700)
		} else if err == nil {
			_, err = os.Stat(root)
		}
		if err != nil {
			return nil, fmt.Errorf("the backup folder cannot be used: %w", err)
		}
	}
	files, err := store.New(store.Config{Roots: []string{root}, S3: c.S3})
	if bad, ok := errors.AsType[*store.RootError](err); ok {
		err = bad.Err // The root comes from a flag, and not from the server's setting.
	}
	if err != nil {
		return nil, fmt.Errorf("%s cannot be used: %v", c.Location, err)
	}
	return &Store{root: strings.TrimSuffix(root, "/") + "/", files: files, keys: c.Keys}, nil
}

// Close closes the idle connections.
func (s *Store) Close() { s.files.Close() }

// Root returns the absolute path or URL of the location, with a final slash.
func (s *Store) Root() string { return s.root }

// Keys returns the keys with which the store was opened.
func (s *Store) Keys() Keys { return s.keys }

// Exists reports whether there is a file of a name.
func (s *Store) Exists(ctx context.Context, name string) (bool, error) {
	return s.files.Exists(ctx, s.root+name)
}

// Read returns the stored bytes of a small file. It fails with UndefinedFile if there is none.
func (s *Store) Read(ctx context.Context, name string) ([]byte, error) {
	r, _, err := s.files.OpenWhole(ctx, s.root+name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, maxSmallFile))
}

// IsCold reports whether a read has failed because the object is in cold storage. That is neither damage nor an outage.
func IsCold(err error) bool { return errors.Is(err, store.ErrCold) }

// Write stores data as it is, in place of any file of that name.
func (s *Store) Write(ctx context.Context, name string, data []byte) error {
	w, err := s.files.Create(ctx, s.root+name)
	if err != nil {
		return err
	}
	defer w.Abort()
	if _, err := w.Write(data); err != nil {
		return err
	}
	return w.Commit()
}

// WriteNew is Write, but fails with DuplicateFile if the name has other data, or is being written. After any error the
// file may have appeared, and a call with the same data finds out.
func (s *Store) WriteNew(ctx context.Context, name string, data []byte) error {
	taken := s.files.WriteNew(ctx, s.root+name, data)
	if sqlstate.CodeOf(taken) != sqlstate.DuplicateFile {
		return taken
	}
	stored, err := s.Read(ctx, name)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedFile || IsCold(err) || err == nil && !bytes.Equal(stored, data) {
		return taken
	}
	return err
}

// Remove deletes those of some files that exist, in any order.
func (s *Store) Remove(ctx context.Context, names ...string) error {
	group, running := errgroup.WithContext(ctx)
	group.SetLimit(SmallRequests)
	for _, name := range names {
		if running.Err() != nil {
			break
		}
		group.Go(func() error { return s.files.Remove(running, s.root+name) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// Entry is a file that a walk has found.
type Entry struct {
	Name     string // from the root
	Size     int64
	Modified int64 // in Unix milliseconds
}

// Walk visits the files beneath a folder that match a glob, in any order. The folder need not exist.
// visit may remove the files that it has been given.
func (s *Store) Walk(ctx context.Context, folder, glob string, visit func(Entry) error) error {
	return s.files.Walk(ctx, s.root+folder, glob, s.relative(visit))
}

// WalkAfter visits the files directly in a folder. It may leave out those whose base names do not sort after a name.
func (s *Store) WalkAfter(ctx context.Context, folder, after string, visit func(Entry) error) error {
	return s.files.WalkAfter(ctx, s.root+folder, after, s.relative(visit))
}

func (s *Store) relative(visit func(Entry) error) func(store.Entry) error {
	return func(e store.Entry) error {
		return visit(Entry{Name: strings.Clone(strings.TrimPrefix(e.URL, s.root)), Size: e.Size, Modified: e.Modified})
	}
}
