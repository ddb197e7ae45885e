package coldstore

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"skein/sqlstate"
)

// folder is the backend of a local or shared folder. It never creates the folder itself, which may be on a volume that is
// not mounted.
type folder string

func (f folder) check() error {
	info, err := os.Stat(string(f))
	if err == nil && !info.IsDir() {
		err = syscall.ENOTDIR
	}
	if err != nil {
		return sqlstate.New(sqlstate.IOError, "cannot use the folder %s as the bucket: %v", string(f), reason(err)).
			WithHint("Create or mount the folder, or correct the worker's setting bucket.")
	}
	return nil
}

func (f folder) close() {}

// reason strips the path from an error.
func reason(err error) error {
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return failure.Err
	}
	return err
}

// failure describes an error as an outage. It returns nil for nil.
func (f folder) failure(verb, path string, err error) error {
	if err == nil {
		return nil
	}
	return cmp.Or[error](f.check(), sqlstate.New(sqlstate.IOError, "cannot %s %s: %v", verb, path, reason(err)))
}

func (f folder) readFailure(path string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(f.check(), missing(path))
	}
	return f.failure("read", path, err)
}

func (f folder) readAt(ctx context.Context, path string, p []byte, offset int64) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return f.readFailure(path, err)
	}
	defer file.Close()
	if _, err = file.ReadAt(p, offset); err == io.EOF {
		return tooShort(path, offset+int64(len(p)))
	}
	return f.failure("read", path, err)
}

func (f folder) read(ctx context.Context, path string) ([]byte, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	data, err := os.ReadFile(path)
	return data, f.readFailure(path, err)
}

// create writes under the final name. The sweep can then attribute what a crash leaves, which it could not with a temporary file.
func (f folder) create(ctx context.Context, path string) (Upload, error) {
	if err := f.makeFolder(filepath.Dir(path)); err != nil {
		return nil, f.failure("write", path, err)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o660)
	if err != nil {
		return nil, f.failure("write", path, err)
	}
	return &fileUpload{ctx: ctx, root: f, file: file}, nil
}

// makeFolder creates a folder beneath f, and those between them.
func (f folder) makeFolder(dir string) error {
	if dir == string(f) {
		return nil
	}
	if err := f.makeFolder(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o770); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}

// syncFolders makes the names that lead from f to a file durable. Another upload may have created some without syncing them yet.
func (f folder) syncFolders(path string) error {
	for path != string(f) {
		path = filepath.Dir(path)
		dir, err := os.Open(path)
		if err != nil {
			return err
		}
		err = dir.Sync()
		dir.Close()
		// Some network file systems cannot sync a folder.
		if err != nil && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
	}
	return nil
}

func (f folder) remove(ctx context.Context, path string) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	err := os.Remove(path)
	if errors.Is(err, fs.ErrNotExist) {
		return f.check()
	}
	return f.failure("remove", path, err)
}

type fileUpload struct {
	ctx  context.Context
	root folder
	file *os.File
	err  error // of the first failure
	done bool
}

func (u *fileUpload) Write(p []byte) (n int, err error) {
	u.err = cmp.Or(u.err, context.Cause(u.ctx))
	if u.err == nil {
		n, err = u.file.Write(p)
		u.err = u.root.failure("write", u.file.Name(), err)
	}
	return n, u.err
}

func (u *fileUpload) Commit() error {
	defer u.Abort()
	u.err = cmp.Or(u.err, context.Cause(u.ctx))
	if u.err == nil {
		path := u.file.Name()
		u.err = u.root.failure("write", path, cmp.Or(u.file.Sync(), u.file.Close(), u.root.syncFolders(path)))
	}
	u.done = u.done || u.err == nil
	return u.err
}

func (u *fileUpload) Abort() {
	if !u.done {
		u.done = true
		u.file.Close()
		os.Remove(u.file.Name()) // After a failure, the sweep removes it.
	}
}
