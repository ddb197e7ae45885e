// Package outfile writes a local file under a temporary name, so that a failure leaves an
// older file of that name intact.
package outfile

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// File is an output file. A symbolic link is followed and stays. A replaced file keeps its
// permissions and, where the system allows, its owner. Devices, FIFOs and inherited
// descriptors such as /dev/stdout are written directly.
type File struct {
	file      *os.File
	name      string // as the user gave it
	target    string // name without symbolic links
	temporary string // "" for a direct file
	// overwrite means that a rename would not replace the target, or not all of its hard links.
	overwrite bool
	published bool
	inherited bool  // file is standard output or standard error
	kept      int64 // the size at the last Keep
}

// Create opens a file for writing. It fails at once if the file could not be written.
func Create(name string) (*File, error) {
	f := &File{name: name}
	if err := f.open(); err != nil {
		return nil, f.explain(err)
	}
	return f, nil
}

func (f *File) open() error {
	old, err := os.Stat(f.name)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, std := range []*os.File{os.Stdout, os.Stderr} {
		if info, err := std.Stat(); err == nil && old != nil && os.SameFile(old, info) {
			f.file, f.inherited = std, true
			return nil
		}
	}
	f.target, err = resolve(f.name)
	if err != nil {
		return err
	}
	if old == nil {
		return f.createTemporary(filepath.Dir(f.target), 0o666)
	}
	// Renaming ignores the permissions of the old file, so opening it checks them.
	f.file, err = os.OpenFile(f.name, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil || !old.Mode().IsRegular() || isDescriptor(f.target) {
		return err
	}
	if err := f.file.Close(); err != nil {
		return err
	}
	err = f.createTemporary(filepath.Dir(f.target), 0o600)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
		f.overwrite = true
		return f.createTemporary(os.TempDir(), 0o600)
	}
	if stat, ok := old.Sys().(*syscall.Stat_t); ok && err == nil {
		f.overwrite = stat.Nlink > 1 || f.file.Chown(int(stat.Uid), int(stat.Gid)) != nil || f.file.Chmod(old.Mode().Perm()) != nil
	}
	return err
}

// resolve follows symbolic links, also to a file that does not exist yet.
func resolve(name string) (string, error) {
	for range 255 {
		dir, base := filepath.Split(name)
		dir, err := filepath.EvalSymlinks(dir + ".")
		if err != nil {
			return "", err
		}
		name = filepath.Join(dir, base)
		link, err := os.Readlink(name)
		if err != nil || isDescriptor(name) {
			return name, nil
		}
		if name = link; !filepath.IsAbs(link) {
			name = dir + "/" + link
		}
	}
	return "", syscall.ELOOP
}

func isDescriptor(path string) bool {
	return strings.HasPrefix(path, "/proc/") || strings.HasPrefix(path, "/dev/fd/")
}

func (f *File) createTemporary(dir string, mode fs.FileMode) (err error) {
	f.temporary = filepath.Join(dir, ".skein-"+rand.Text()+".tmp")
	f.file, err = os.OpenFile(f.temporary, os.O_RDWR|os.O_CREATE|os.O_EXCL|os.O_APPEND, mode)
	return err
}

// explain puts the user's name for the file into an error.
func (f *File) explain(err error) error {
	if err == nil {
		return nil
	}
	if errno := syscall.Errno(0); errors.As(err, &errno) {
		err = errno
	}
	return &fs.PathError{Op: "writing", Path: f.name, Err: err}
}

// Direct returns the open file if it is written directly, otherwise nil.
func (f *File) Direct() *os.File {
	if f.temporary != "" {
		return nil
	}
	return f.file
}

func (f *File) Write(p []byte) (int, error) {
	n, err := f.file.Write(p)
	return n, f.explain(err)
}

// Keep marks the bytes written so far as complete.
func (f *File) Keep() error {
	info, err := f.file.Stat()
	if err == nil {
		f.kept = info.Size()
	}
	return f.explain(err)
}

// Undo removes the bytes written since Keep, and reports whether that was possible.
func (f *File) Undo() bool { return f.temporary != "" && f.file.Truncate(f.kept) == nil }

// Publish gives the file its name. Later writes append to it.
func (f *File) Publish() error {
	if f.temporary == "" || f.published {
		return nil
	}
	err := f.file.Sync()
	if err == nil && !f.overwrite {
		err = os.Rename(f.temporary, f.target)
		f.overwrite = errors.Is(err, syscall.EBUSY) // a file that is mounted into a container
	}
	if f.overwrite {
		err = f.copyOverTarget()
	}
	f.published = err == nil
	return f.explain(err)
}

func (f *File) copyOverTarget() error {
	if _, err := f.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	target, err := os.OpenFile(f.target, os.O_WRONLY|os.O_TRUNC|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, f.file)
	err = errors.Join(err, f.file.Close())
	f.file = target
	return err
}

// Discard removes the temporary file, if it still exists. Unlike the other methods, it may
// be called from any goroutine.
func (f *File) Discard() {
	if f.temporary != "" {
		_ = os.Remove(f.temporary) // a published file no longer has this name
	}
}

// Close closes the file, and discards it unless it was published.
func (f *File) Close() error {
	if f.inherited {
		return nil
	}
	defer f.Discard()
	return f.explain(f.file.Close())
}
