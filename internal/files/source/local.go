package source

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"

	"skein/sqlstate"
)

// Local returns the regular file at path, as info describes it, under a name. It checks
// no permission of its own, so only a client may call it with a user's path.
func Local(name, path string, info fs.FileInfo) File { return &localFile{name, path, info} }

type localFile struct {
	name, path string
	info       fs.FileInfo
}

func (f *localFile) Name() string { return f.name }
func (f *localFile) Size() int64  { return f.info.Size() }

func (f *localFile) OpenRange(_ context.Context, offset, length int64) (io.ReadCloser, error) {
	StampOf(f.info).AwaitTick()
	file, err := os.Open(f.path)
	if err != nil {
		return nil, sqlstate.New(sqlstate.IOError, "%w", err)
	}
	return &localRange{io.NewSectionReader(file, offset, length), file, f}, nil
}

type localRange struct {
	section *io.SectionReader
	file    *os.File
	of      *localFile
}

// Read checks for a change after reading, so that no changed byte is returned.
func (r *localRange) Read(p []byte) (int, error) {
	n, err := r.section.Read(p)
	now, statErr := r.file.Stat()
	switch was := r.of.info; {
	case statErr != nil:
		return 0, sqlstate.New(sqlstate.IOError, "%w", statErr)
	case !os.SameFile(was, now) || was.Size() != now.Size() || !was.ModTime().Equal(now.ModTime()) || StampOf(was).Rewritten(StampOf(now)):
		return 0, sqlstate.New(sqlstate.IOError, "%s changed while it was read", r.of.name).
			WithHint("Wait until the file is complete, and try again.")
	case err != nil && !errors.Is(err, io.EOF):
		return n, sqlstate.New(sqlstate.IOError, "%w", err)
	}
	return n, err
}

func (r *localRange) Close() error { return r.file.Close() }

// Memory returns a file with the given content.
func Memory(name string, data []byte) File { return &memoryFile{name, data} }

type memoryFile struct {
	name string
	data []byte
}

func (f *memoryFile) Name() string { return f.name }
func (f *memoryFile) Size() int64  { return int64(len(f.data)) }

func (f *memoryFile) OpenRange(_ context.Context, offset, length int64) (io.ReadCloser, error) {
	return io.NopCloser(io.NewSectionReader(bytes.NewReader(f.data), offset, length)), nil
}
