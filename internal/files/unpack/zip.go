package unpack

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"io/fs"
	"math"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"skein/internal/files/source"
	"skein/sqlstate"
)

// Bounds of an archive's directory.
const (
	maxMembers   = 100_000
	maxDirectory = 32 << 20
)

// endRecord is the length of the last record of an archive, without its comment.
const endRecord = 22

// IsZip reports whether a file's first bytes are those of a ZIP archive, which may be empty
// or the first part of a split one.
func IsZip(head []byte) bool {
	return bytes.HasPrefix(head, []byte("PK\x03\x04")) || bytes.HasPrefix(head, []byte("PK\x05\x06")) || bytes.HasPrefix(head, []byte("PK\x07\x08"))
}

// IsArchive reports whether a file starts like a ZIP archive. With byEnd, it also suffices
// that it ends like one, as the last part of a split archive does, or one that extracts itself.
func IsArchive(ctx context.Context, f source.File, byEnd bool) (bool, error) {
	magic := make([]byte, min(f.Size(), 4))
	if len(magic) < 4 {
		return false, nil
	}
	err := readAt(ctx, f, magic, 0)
	if err == nil && !IsZip(magic) && byEnd && f.Size() > endRecord {
		err = readAt(ctx, f, magic, f.Size()-endRecord)
	}
	return err == nil && IsZip(magic), err
}

// Listed is a file in the directory of an archive.
type Listed struct {
	// Name is valid text with slashes between folders. It is only ever shown and matched, so
	// it may have "..".
	Name string
	Size int64
	Link bool // it is a symbolic link
	file *zip.File
}

// List returns the files of a ZIP archive, without its folders.
func List(ctx context.Context, archive source.File) ([]Listed, error) {
	in := &directoryReader{ctx: ctx, file: archive, listing: true}
	r, err := zip.NewReader(in, archive.Size())
	if errors.Is(err, zip.ErrFormat) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, brokenArchive("it has no valid directory")
	} else if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, damaged("ZIP archive", err)
	}
	in.listing, in.window = false, nil
	if len(r.File) > maxMembers {
		return nil, tooManyMembers()
	}
	if err := refuseConcatenated(ctx, archive); err != nil {
		return nil, err
	}
	var all []Listed
	for _, f := range r.File {
		if f.UncompressedSize64 > math.MaxInt64/maxMembers || f.CompressedSize64 > uint64(archive.Size()) {
			return nil, brokenArchive("a member has an impossible size")
		}
		if name := nameOf(f); f.UncompressedSize64 > 0 || !strings.HasSuffix(name, "/") && !f.Mode().IsDir() {
			all = append(all, Listed{Name: name, Size: int64(f.UncompressedSize64), Link: f.Mode()&fs.ModeSymlink != 0, file: f})
		}
	}
	return all, nil
}

// refuseConcatenated fails if one archive follows another. Package zip would list only one.
func refuseConcatenated(ctx context.Context, f source.File) error {
	const locator, endRecord64 = 20, 56 // which precede the end record in ZIP64
	tail := make([]byte, min(f.Size(), locator+endRecord+math.MaxUint16))
	start := f.Size() - int64(len(tail))
	if err := readAt(ctx, f, tail, start); err != nil {
		return err
	}
	at := bytes.LastIndex(tail, []byte("PK\x05\x06"))
	if at < 0 || at+endRecord > len(tail) {
		return nil
	}
	// The offsets count from the start of the last archive.
	last := start + int64(at) - int64(binary.LittleEndian.Uint32(tail[at+12:])) - int64(binary.LittleEndian.Uint32(tail[at+16:]))
	if at >= locator && string(tail[at-locator:][:4]) == "PK\x06\x07" {
		last = start + int64(at-locator-endRecord64) - int64(binary.LittleEndian.Uint64(tail[at-locator+8:]))
	}
	if last <= 0 || last > f.Size()-endRecord {
		return nil
	}
	magic := make([]byte, 4)
	if err := readAt(ctx, f, magic, 0); err != nil || string(magic) != "PK\x03\x04" {
		return err
	}
	if err := readAt(ctx, f, magic, last); err != nil || !IsZip(magic) {
		return err
	}
	return sqlstate.New(sqlstate.DataCorrupted, "the file is several ZIP archives, one after the other").WithHint("Name each archive as a file of its own.")
}

func headerError(err error) error {
	if errors.Is(err, zip.ErrFormat) || err == io.EOF {
		return brokenArchive("a member is not where the directory says")
	}
	return damaged("ZIP archive", err)
}

func brokenArchive(why string) error {
	return sqlstate.New(sqlstate.DataCorrupted, "the ZIP archive is damaged or incomplete: %s", why).
		WithHint("Copy or download it again. Unpack an archive that is split into parts first.")
}

func tooManyMembers() error {
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the archive has more than %d members, or a directory of more than %d MiB", maxMembers, maxDirectory>>20).
		WithHint("Unpack it first.")
}

// nameOf decodes a name. Many programs write UTF-8 without the flag that says so. Others
// write code page 437, and may add the name in UTF-8 as an extra field.
func nameOf(f *zip.File) string {
	const unicodePath = 0x7075
	name := f.Name
	for extra := f.Extra; len(extra) >= 4; {
		field := extra[4:min(len(extra), 4+int(binary.LittleEndian.Uint16(extra[2:])))]
		if binary.LittleEndian.Uint16(extra) == unicodePath && len(field) > 5 && binary.LittleEndian.Uint32(field[1:]) == crc32.ChecksumIEEE([]byte(f.Name)) {
			name = string(field[5:])
		}
		extra = extra[4+len(field):]
	}
	if !utf8.ValidString(name) {
		name, _ = charmap.CodePage437.NewDecoder().String(name) // every byte has a character
	}
	return strings.NewReplacer(`\`, "/", "\x00", "\ufffd").Replace(name)
}

// Locate reads the member's own header. It refuses a member that cannot be read.
func (l Listed) Locate() (Entry, error) {
	const encrypted, aes = 1, 99
	f := l.file
	if f.Flags&encrypted != 0 || f.Method == aes {
		return Entry{}, sqlstate.New(sqlstate.FeatureNotSupported, "the member is encrypted").WithHint("Unpack the archive with its password first.")
	}
	if _, known := methods[f.Method]; !known {
		return Entry{}, unknownMethod(f.Method)
	}
	offset, err := f.DataOffset()
	return Entry{Name: l.Name, Offset: offset, Stored: int64(f.CompressedSize64), Size: l.Size, Method: f.Method, CRC: f.CRC32}, headerError(err)
}

// directoryReader reads an archive for package zip. It is safe for concurrent use once the
// listing has ended.
type directoryReader struct {
	ctx  context.Context
	file source.File
	// While listing, it reads ahead, because each read is a request to a store.
	listing bool
	window  []byte
	start   int64 // of window
	read    int
}

func (d *directoryReader) ReadAt(p []byte, offset int64) (n int, err error) {
	const readAhead = 1 << 20
	if offset < 0 || offset >= d.file.Size() {
		return 0, io.EOF
	}
	n = int(min(int64(len(p)), d.file.Size()-offset))
	if !d.listing {
		err = readAt(d.ctx, d.file, p[:n], offset)
	} else {
		d.read += n
		if d.read > maxDirectory {
			return 0, tooManyMembers()
		}
		if offset < d.start || offset+int64(n) > d.start+int64(len(d.window)) {
			window := make([]byte, min(int64(max(n, readAhead)), d.file.Size()-offset))
			if err := readAt(d.ctx, d.file, window, offset); err != nil {
				return 0, err
			}
			d.window, d.start = window, offset
		}
		copy(p, d.window[offset-d.start:])
	}
	switch {
	case err != nil:
		return 0, err
	case n < len(p):
		return n, io.EOF
	}
	return n, nil
}

func readAt(ctx context.Context, f source.File, p []byte, offset int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	r, err := f.OpenRange(ctx, offset, int64(len(p)))
	if err != nil {
		return err
	}
	_, err = io.ReadFull(r, p)
	return errors.Join(err, r.Close())
}
