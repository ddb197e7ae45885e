package backupstore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"
	"io"
	"strings"
	"sync/atomic"

	"skein/sqlstate"
)

const (
	rowsSuffix      = ".arrow"
	encryptedSuffix = ".age"
	bufferBytes     = 1 << 20
)

// File is an Arrow IPC file with some rows. If it is encrypted, no field depends on the values, except for the size.
type File struct {
	Path string `json:"path"`
	// Rows does not count the deleted ones.
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
	// Infinite says that a date or timestamp is infinite. A reader of format 1 would take it for a distant one.
	Infinite bool `json:"infinite,omitempty"`
	// InfiniteInterval says that an interval is infinite. A reader of format 2 would take it for a long one.
	InfiniteInterval bool `json:"infinite_interval,omitempty"`
	// Bundle is set if the file is only a part of the object at Path.
	Bundle Placement `json:"bundle,omitzero"`
	// Deleted is set if some of the stored rows are not part of the backup that lists the file. It needs format 6.
	Deleted *Deletions `json:"deleted,omitempty"`
	// Source is nil in an archive's records, and in the backup of a cluster below compatibility version 7.
	Source *Source `json:"source,omitempty"`
}

// Encrypted reports whether reading the rows needs a private key.
func (f File) Encrypted() bool { return strings.HasSuffix(f.Path, encryptedSuffix) }

// Progress counts the stored bytes that are read or written, and the rows that are written. Callers may pass nil.
type Progress struct{ Bytes, Rows atomic.Int64 }

// Find fails with DataCorrupted unless a file is there with its size.
func (s *Store) Find(ctx context.Context, f File) error {
	e, err := s.files.Stat(ctx, s.root+f.Path)
	return s.checkFound(f.Object(), e.Size, err)
}

// Probe is Find, and also fails if the file cannot be read, as in cold storage. It reads one byte.
func (s *Store) Probe(ctx context.Context, f File) error {
	e, err := s.files.Stat(ctx, s.root+f.Path)
	if err := s.checkFound(f, e.Size, err); err != nil {
		return err
	}
	object, err := s.files.File(e)
	if err != nil {
		return err
	}
	r, err := object.OpenRange(ctx, 0, 1)
	if err != nil {
		return err
	}
	defer r.Close()
	_, err = io.Copy(io.Discard, r)
	return err
}

func (s *Store) checkFound(f File, size int64, err error) error {
	switch {
	case sqlstate.CodeOf(err) == sqlstate.UndefinedFile:
		return s.damaged(f, "is missing")
	case err == nil && size != f.Bytes:
		return s.damaged(f, fmt.Sprintf("has %d bytes instead of %d", size, f.Bytes))
	}
	return err
}

// Check reads a file, and fails with DataCorrupted unless it matches its checksum. It needs no key.
func (s *Store) Check(ctx context.Context, f File, p *Progress) error {
	r, err := s.openChecked(ctx, f, p)
	if err != nil {
		return err
	}
	defer r.Close()
	return r.finish()
}

func (s *Store) damaged(f File, how string) error {
	err := sqlstate.New(sqlstate.DataCorrupted, "the backup is damaged: %s%s %s", s.root, f.Path, how)
	if strings.HasPrefix(f.Path, "archive/") { // No backup copies changes again.
		return err.WithHint("Put back a copy of the file. Or restart the follower with --new-base, which begins a new span. skein backup --verify shows the spans that remain.")
	}
	return err.WithHint("Put back a copy of the file. Or take a new backup with --check-all, which copies the rows again if they are unchanged.")
}

// checkedFile reads the stored bytes of a file, and fails at their end unless the checksum matches.
type checkedFile struct {
	io.ReadCloser
	from     *Store
	file     File
	sum      hash.Hash
	progress *Progress
	err      error // the first, which every later read repeats
}

// open returns the stored bytes of a file.
func (s *Store) open(ctx context.Context, f File) (io.ReadCloser, error) {
	if f.Bundled() {
		return s.openBundled(ctx, f)
	}
	r, size, err := s.files.OpenWhole(ctx, s.root+f.Path)
	if failure := s.checkFound(f, size, err); failure != nil {
		if err == nil {
			r.Close()
		}
		return nil, failure
	}
	return r, nil
}

func (s *Store) openChecked(ctx context.Context, f File, p *Progress) (*checkedFile, error) {
	r, err := s.open(ctx, f)
	if err != nil {
		return nil, err
	}
	return &checkedFile{ReadCloser: r, from: s, file: f, sum: sha256.New(), progress: cmp.Or(p, &Progress{})}, nil
}

func (c *checkedFile) Read(p []byte) (n int, _ error) {
	if c.err != nil {
		return 0, c.err
	}
	n, c.err = c.ReadCloser.Read(p)
	c.sum.Write(p[:n])
	c.progress.Bytes.Add(int64(n))
	if c.err == io.EOF && hex.EncodeToString(c.sum.Sum(nil)) != c.file.SHA256 {
		c.err = c.from.damaged(c.file, "does not match its checksum")
	}
	return n, c.err
}

// finish reads the rest. Its error explains that of any decoder which has read from c.
func (c *checkedFile) finish() error {
	_, err := io.Copy(io.Discard, c)
	return err
}
