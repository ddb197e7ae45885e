package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/bmatcuk/doublestar/v4"

	"skein/cmd/skein/internal/progress"
	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/internal/files/unpack"
	"skein/sqlstate"
)

type inputs struct {
	files    []source.File
	snapshot *snapshot     // if not nil, the only input; infos is then empty
	infos    []fs.FileInfo // of each file, or of its archive
	spools   []string      // temporary copies of streams
	notices  []string      // of skipped files
	plain    bool          // the user has named one file
	bytes    int64
	read     atomic.Int64 // in the current pass
}

// findInputs expands the arguments of a load. A file that is named twice is loaded once.
func findInputs(ctx context.Context, paths []string, stdin *os.File) (_ *inputs, err error) {
	in := &inputs{}
	seen := map[string]bool{}
	var all []string
	for _, path := range paths {
		names, err := expand(path)
		all = append(all, names...)
		in.plain = len(paths) == 1 && slices.Equal(names, paths)
		for _, name := range names {
			absolute, _ := filepath.Abs(name) // without a working directory, opening fails too
			if err == nil && !seen[absolute] {
				seen[absolute], err = true, in.add(ctx, name, stdin)
			}
		}
		if err != nil {
			return nil, errors.Join(err, in.close())
		}
	}
	if !in.plain { // Several files may be a glob that the shell has expanded.
		err = refuseTables(all, paths)
	}
	if err != nil {
		return nil, errors.Join(err, in.close())
	}
	return in, nil
}

// unpack replaces archives by their members, and skips documentation files.
func (in *inputs) unpack(ctx context.Context, o reader.Options) error {
	infos := map[string]fs.FileInfo{}
	for i, f := range in.files {
		infos[f.Name()] = in.infos[i]
	}
	kept, notices, err := reader.Expand(ctx, in.files, in.plain, o)
	if err != nil {
		return err
	}
	in.files, in.infos, in.notices, in.bytes = kept, nil, notices, 0
	for _, f := range kept {
		in.infos = append(in.infos, infos[reader.Container(f).Name()])
		if m, ok := f.(*unpack.Member); ok {
			in.bytes += m.Entry.Stored
		} else {
			in.bytes += f.Size()
		}
	}
	return nil
}

// expand returns the files that an argument stands for, in the order of their names. An
// existing name is never a pattern.
func expand(path string) (files []string, err error) {
	info, err := os.Stat(path)
	switch {
	case path == "-", err == nil && !info.IsDir():
		return []string{path}, nil
	case err == nil:
		files, err = walk(path)
	case strings.Contains(path, "://"):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "%s is not a local file", path).
			WithHint("Use COPY ... FROM for S3, or pipe the content into `skein load -`.")
	case strings.ContainsAny(path, "*?[{"):
		files, err = glob(path)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%w", err)
	}
	if err != nil {
		return nil, sqlstate.New(sqlstate.IOError, "reading %s: %w", path, err)
	}
	if len(files) == 0 {
		return nil, sqlstate.New(sqlstate.UndefinedFile, "%s has or matches no files", path).
			WithHint("Names that start with a dot or an underscore are passed over.")
	}
	slices.Sort(files)
	return files, nil
}

// isData is reader.IsData for files and folders. A partition's key may start with an underscore.
func isData(name string) bool {
	return reader.IsData(name) || strings.HasPrefix(name, "_") && strings.Contains(name, "=")
}

// walk lists the files below a folder. It follows links, but enters no folder twice.
func walk(folder string, above ...fs.FileInfo) (files []string, _ error) {
	self, err := os.Stat(folder)
	if err != nil || slices.ContainsFunc(above, func(o fs.FileInfo) bool { return os.SameFile(o, self) }) {
		return nil, err
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if !isData(e.Name()) {
			continue
		}
		found := []string{filepath.Join(folder, e.Name())}
		info, err := os.Stat(found[0])
		if err == nil && info.IsDir() {
			found, err = walk(found[0], append(above, self)...)
		}
		if err != nil {
			return nil, err
		}
		files = append(files, found...)
	}
	return files, nil
}

func glob(pattern string) (files []string, _ error) {
	matches, err := doublestar.FilepathGlob(pattern, doublestar.WithFailOnIOErrors())
	if err != nil {
		return nil, err
	}
	base, _ := doublestar.SplitPattern(filepath.ToSlash(filepath.Clean(pattern)))
	for _, match := range matches {
		below, err := filepath.Rel(base, match)
		if err != nil {
			return nil, err
		}
		if below != "." && slices.ContainsFunc(strings.Split(filepath.ToSlash(below), "/"), func(name string) bool { return !isData(name) }) {
			continue
		}
		found := []string{match}
		if info, statErr := os.Stat(match); statErr == nil && info.IsDir() {
			if found, err = walk(match); err != nil {
				return nil, err
			}
		}
		files = append(files, found...)
	}
	return files, nil
}

func (in *inputs) add(ctx context.Context, name string, stdin *os.File) (err error) {
	path := name
	var info fs.FileInfo
	if name == "-" {
		name = "standard input"
		path, info, err = in.spool(ctx, stdin)
	} else if info, err = os.Stat(name); err == nil && !info.Mode().IsRegular() {
		var pipe *os.File
		if pipe, err = os.Open(name); err == nil {
			path, info, err = in.spool(ctx, pipe)
			err = errors.Join(err, pipe.Close())
		}
	}
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	in.files = append(in.files, counted{source.Local(name, path, info), &in.read})
	in.infos = append(in.infos, info)
	return nil
}

// spool copies a stream to a temporary file. Inference and retries read the rows again.
func (in *inputs) spool(ctx context.Context, stream *os.File) (string, fs.FileInfo, error) {
	file, err := os.CreateTemp("", "skein-load-*")
	if err != nil {
		return "", nil, err
	}
	in.spools = append(in.spools, file.Name())
	// A read of a terminal or a pipe cannot be interrupted. After a cancellation, the copy
	// ends with the next read or with the process.
	done := make(chan error, 1)
	go func() {
		_, err := io.Copy(struct{ io.Writer }{file}, struct{ io.Reader }{stream})
		done <- err
	}()
	select {
	case err = <-done:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return "", nil, fmt.Errorf("copying it to the temporary folder, which TMPDIR selects: %w", err)
	}
	info, err := os.Stat(file.Name())
	return file.Name(), info, err
}

func (in *inputs) close() (err error) {
	for _, name := range in.spools {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

func (in *inputs) title() string {
	if len(in.files) == 1 {
		return filepath.Base(in.files[0].Name())
	}
	return fmt.Sprintf("%d files", len(in.files))
}

func (in *inputs) progress() progress.State {
	return progress.State{Bytes: min(in.read.Load(), in.bytes), Total: in.bytes}
}

// counted is a file that counts the bytes that are read from it.
type counted struct {
	source.File
	read *atomic.Int64
}

func (f counted) OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	r, err := f.File.OpenRange(ctx, offset, length)
	if err != nil {
		return nil, err
	}
	return countedRange{r, f.read}, nil
}

type countedRange struct {
	io.ReadCloser
	read *atomic.Int64
}

func (r countedRange) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.read.Add(int64(n))
	return n, err
}
