package bucket

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"skein/sqlstate"
)

// Backend is an object store. It is safe for concurrent use, and its errors have no credentials.
type Backend interface {
	// ReadAt fills p with one request. Its error wraps fs.ErrNotExist if the object is missing or too short.
	ReadAt(ctx context.Context, name string, p []byte, offset int64) error
	// Create starts to write an object.
	Create(ctx context.Context, name string) (Upload, error)
}

// Upload is an object that is being written. Commit makes it durable, and Abort does nothing after that.
type Upload = interface {
	io.Writer
	Commit() error
	Abort()
}

// Object is a stored object.
type Object struct {
	Name string
	Size int64 // with the checksums
}

// failure marks the cause of an error as the bucket's.
type failure struct{ error }

// Error leaves out the SQLSTATE and the hint of a backend's error, because the error around it has its own.
func (f failure) Error() string {
	if e, ok := f.error.(*sqlstate.Error); ok {
		return e.Message
	}
	return f.error.Error()
}

func (f failure) Unwrap() error { return f.error }

// IsError reports whether an error comes from the bucket, and so says nothing about the local replica.
func IsError(err error) bool { return errors.As(err, new(failure)) }

var errNoBucket error = sqlstate.New(sqlstate.IOError, "this worker has no bucket").WithHint("Restart it with the setting bucket.")

// unavailable returns the error for a request that may succeed later.
func unavailable(verb, name string, cause error) error {
	hint := "Check that the bucket is up, and that each worker has its address and credentials. Then try again."
	if e, ok := errors.AsType[*sqlstate.Error](cause); ok && e.Hint != "" {
		hint = e.Hint
	}
	return sqlstate.New(sqlstate.IOError, "cannot %s the cold rows in object %s of the bucket: %w", verb, name, failure{cause}).WithHint("%s", hint)
}

// lost returns the error for an object that is missing or damaged.
func lost(name string, cause error) error {
	state := "damaged"
	if errors.Is(cause, fs.ErrNotExist) {
		state = "missing or truncated"
	}
	return sqlstate.New(sqlstate.DataCorrupted, "the cold rows in object %s of the bucket are %s: %w", name, state, failure{cause}).
		WithHint("Check that each worker has the right bucket. Otherwise put the object back from the bucket's versions, or restore the table from a backup.")
}
