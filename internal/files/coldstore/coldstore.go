// Package coldstore gives a worker access to the bucket that holds the cluster's cold rows: a prefix in an S3-compatible
// store, or a folder.
//
// Callers must tell a lost object from an outage. An error therefore wraps fs.ErrNotExist only if the bucket is there,
// and lacks the object or the requested bytes. A missing bucket or folder, or a refused credential, is an outage.
// No error has credentials.
package coldstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// Config says where the bucket is.
type Config struct {
	// Location is s3://bucket/prefix, gs://bucket/prefix or a folder.
	Location string
	S3       store.S3
	// Personal completes S3 with the user's AWS variables and profile, as in store.Config.
	Personal bool
}

// Upload is an object that is being written, by one goroutine at a time. Commit makes it durable. Abort discards it, and
// does nothing after Commit. The type has no name, so that package storage can declare the same one.
type Upload = interface {
	io.Writer
	Commit() error
	Abort()
}

// Bucket takes names that are relative to its location, with slashes between their parts. It is safe for concurrent use.
type Bucket struct {
	prefix  string // the location, with a slash at its end
	files   *store.Store
	backend backend
}

// backend has the operations that differ between an object store and a folder. They take full paths.
type backend interface {
	// check fails if the bucket is known to be missing.
	check() error
	readAt(ctx context.Context, path string, p []byte, offset int64) error
	read(ctx context.Context, path string) ([]byte, error)
	create(ctx context.Context, path string) (Upload, error)
	remove(ctx context.Context, path string) error
	close()
}

// Open checks the configuration. It contacts no store and needs no folder to exist, so a worker can start during an outage.
func Open(c Config) (*Bucket, error) {
	switch {
	case store.IsObject(c.Location):
		return openObjects(c)
	case c.Location == "" || strings.Contains(c.Location, "://"): // The text may hold a password.
		return nil, errors.New("bucket must be s3://bucket/prefix, gs://bucket/prefix or a folder")
	}
	root, err := filepath.Abs(c.Location)
	if err != nil {
		return nil, fmt.Errorf("bucket: %w", err)
	}
	files, err := store.New(store.Config{Personal: true}) // A root would have to exist.
	if err != nil {
		return nil, err
	}
	return &Bucket{prefix: strings.TrimSuffix(root, "/") + "/", files: files, backend: folder(root)}, nil
}

// Location returns the bucket's URL or absolute path.
func (b *Bucket) Location() string { return strings.TrimSuffix(b.prefix, "/") }

// Close closes the idle connections.
func (b *Bucket) Close() {
	b.files.Close()
	b.backend.close()
}

func (b *Bucket) path(name string) (string, error) {
	if !fs.ValidPath(name) || name == "." {
		return "", sqlstate.New(sqlstate.InternalError, "%q is not the name of an object", name)
	}
	return b.prefix + name, nil
}

// ReadAt fills p with one ranged request, which it does not repeat.
func (b *Bucket) ReadAt(ctx context.Context, name string, p []byte, offset int64) error {
	path, err := b.path(name)
	if err != nil {
		return err
	}
	return b.backend.readAt(ctx, path, p, offset)
}

// Read returns a whole object, which must be small.
func (b *Bucket) Read(ctx context.Context, name string) ([]byte, error) {
	path, err := b.path(name)
	if err != nil {
		return nil, err
	}
	return b.backend.read(ctx, path)
}

// Create starts to write a large object under a new name. The caller must call Commit or Abort. The object needs
// checksums of its own. After a crash or a failed Commit, all or a part of it may remain.
func (b *Bucket) Create(ctx context.Context, name string) (Upload, error) {
	path, err := b.path(name)
	if err != nil {
		return nil, err
	}
	return b.backend.create(ctx, path)
}

// Write creates or replaces a small object. It appears whole or not at all.
func (b *Bucket) Write(ctx context.Context, name string, data []byte) error {
	path, err := b.path(name)
	if err = errors.Join(err, b.backend.check()); err != nil {
		return err
	}
	upload, err := b.files.Create(ctx, path)
	if err != nil {
		return outage(err)
	}
	defer upload.Abort()
	if _, err := upload.Write(data); err != nil {
		return outage(err)
	}
	return outage(upload.Commit())
}

// WriteNew is Write for a name that must not exist. It fails with sqlstate.DuplicateFile otherwise. See store.Store.WriteNew.
func (b *Bucket) WriteNew(ctx context.Context, name string, data []byte) error {
	path, err := b.path(name)
	if err = errors.Join(err, b.backend.check()); err != nil {
		return err
	}
	err = b.files.WriteNew(ctx, path, data)
	if sqlstate.CodeOf(err) == sqlstate.DuplicateFile {
		return err
	}
	return outage(err)
}

// Remove deletes an object if it exists.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	path, err := b.path(name)
	if err != nil {
		return err
	}
	return b.backend.remove(ctx, path)
}

// Walk calls visit, in no particular order, for the objects whose names start with prefix. It stops at visit's first error
// and returns it. visit may remove the objects that it has been given.
func (b *Bucket) Walk(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	var stopped error
	err := b.files.Walk(ctx, b.prefix+prefix[:strings.LastIndexByte(prefix, '/')+1], "**", func(e store.Entry) error {
		name := strings.TrimPrefix(e.URL, b.prefix)
		if unfinished := strings.Contains("/"+name, "/.") && strings.HasSuffix(name, ".tmp"); !unfinished && strings.HasPrefix(name, prefix) {
			stopped = visit(name, e.Size)
		}
		return stopped
	})
	switch {
	case stopped != nil:
		return stopped
	case err != nil:
		return outage(err)
	}
	return b.backend.check() // A missing folder must not pass for an empty one.
}

// outage rewords an error of package store, whose hints are about the files of SQL. The result does not wrap fs.ErrNotExist.
func outage(err error) error {
	failure, ok := errors.AsType[*sqlstate.Error](err)
	if !ok || failure.Code == sqlstate.QueryCanceled { // nil, or the cause of a context's end
		return err
	}
	text, hint := failure.Message, "Check that the bucket exists and is reachable, and the worker's settings bucket, s3_endpoint and s3_region."
	switch failure.Code {
	case sqlstate.UndefinedFile:
		text = "the bucket may be missing: " + text
	case sqlstate.InsufficientPrivilege:
		hint = failure.Hint
	}
	return sqlstate.New(sqlstate.IOError, "%s", text).WithHint("%s", hint)
}

// lostError is an error that wraps fs.ErrNotExist.
type lostError struct{ text string }

func (e lostError) Error() string { return e.text }
func (e lostError) Unwrap() error { return fs.ErrNotExist }

func missing(path string) error { return lostError{path + " does not exist"} }

func tooShort(path string, end int64) error {
	return lostError{fmt.Sprintf("%s has fewer than %d bytes", path, end)}
}
