package unpack

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"strconv"
	"sync"

	"github.com/ulikunitz/xz/lzma"

	"skein/internal/files/source"
	"skein/sqlstate"
)

// Entry locates a member in an archive. It can be encoded as JSON.
type Entry struct {
	Name           string
	Offset, Stored int64 // of the compressed bytes
	Size           int64
	Method         uint16
	CRC            uint32
}

// The methods of ZIP that are no codec of a Decoder.
const (
	stored     = 0
	lzmaMethod = 14
)

// methods has the codec of each method that can be read.
var methods = map[uint16]string{stored: "", lzmaMethod: "", 8: Deflate, 12: Bzip2, 93: Zstd, 95: XZ}

func unknownMethod(method uint16) error {
	name := map[uint16]string{1: "Shrink", 6: "Implode", 9: "Deflate64", 98: "PPMd"}[method]
	return sqlstate.New(sqlstate.FeatureNotSupported, "the member is compressed with %s, which is not supported", cmp.Or(name, "method "+strconv.Itoa(int(method)))).
		WithHint("Unpack the archive first, or pack it with Deflate.")
}

// maxInMemory is the size up to which a member is unpacked into memory, and not to a file.
const maxInMemory = 4 << 20

// Member is a member of a ZIP archive as a source.File.
//
// A range from the start is decompressed as it is read, and fails before the member's last
// byte if the checksum is wrong. For any other range, the member is first unpacked and
// checked as a whole. That copy serves all ranges while one is open, or a Hold lasts.
type Member struct {
	Archive source.File
	Entry   Entry

	mu    sync.Mutex
	holds int
	whole func(ctx context.Context, offset, length int64) (io.ReadCloser, error) // reads the copy; may be nil
	temp  *os.File                                                               // of the copy; may be nil
}

// Name is the archive's name with the member's, as if the archive were a folder.
func (m *Member) Name() string { return m.Archive.Name() + "/" + m.Entry.Name }

// Size is the length of the content.
func (m *Member) Size() int64 { return m.Entry.Size }

// Hold keeps the unpacked copy, if a range makes one, until release is called.
func (m *Member) Hold() (release func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.holds++
	return sync.OnceFunc(func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.holds--
		if m.holds > 0 {
			return
		}
		if m.temp != nil {
			_ = m.temp.Close() // The file has no name, and nothing in it is needed.
		}
		m.whole, m.temp = nil, nil
	})
}

// OpenRange implements source.File.
func (m *Member) OpenRange(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
	if offset < 0 || length < 0 || offset > m.Size() {
		return nil, sqlstate.New(sqlstate.IOError, "%d bytes at offset %d are outside the member, which has %d bytes", length, offset, m.Size())
	}
	length = min(length, m.Size()-offset)
	if offset == 0 {
		r, err := m.open(ctx)
		if err != nil || length == m.Size() {
			return r, err
		}
		return &closing{io.LimitReader(r, length), r.Close}, nil
	}
	release := m.Hold()
	var r io.ReadCloser
	err := m.unpack(ctx)
	if err == nil {
		r, err = m.whole(ctx, offset, length)
	}
	if err != nil {
		release()
		return nil, err
	}
	return &closing{r, func() error { defer release(); return r.Close() }}, nil
}

type closing struct {
	io.Reader
	close func() error
}

func (c *closing) Close() error { return c.close() }

// unpack sets m.whole. The caller has a Hold.
func (m *Member) unpack(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.whole != nil {
		return nil
	}
	r, err := m.open(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // The checksum has already verified the bytes.
	switch {
	case m.Size() <= maxInMemory:
		content := bytes.NewBuffer(make([]byte, 0, m.Size()+bytes.MinRead))
		if _, err = content.ReadFrom(r); err == nil {
			m.whole = source.Memory("", content.Bytes()).OpenRange
		}
	case m.Entry.Method == stored:
		if _, err = io.Copy(io.Discard, r); err == nil {
			m.whole = func(ctx context.Context, offset, length int64) (io.ReadCloser, error) {
				return m.Archive.OpenRange(ctx, m.Entry.Offset+offset, length)
			}
		}
	default:
		m.temp, err = spool(r)
		if err == nil {
			m.whole = func(_ context.Context, offset, length int64) (io.ReadCloser, error) {
				return io.NopCloser(io.NewSectionReader(m.temp, offset, length)), nil
			}
		}
	}
	return err
}

// spool copies r to a temporary file without a name, which therefore ends with the process.
func spool(r io.Reader) (*os.File, error) {
	file, err := os.CreateTemp("", "skein-member-*")
	if err == nil {
		if err = os.Remove(file.Name()); err == nil {
			_, err = io.Copy(struct{ io.Writer }{file}, r)
		}
		if err == nil {
			return file, nil
		}
		_ = file.Close() // err tells what failed
	}
	if failed, ok := err.(*os.PathError); ok {
		err = sqlstate.New(sqlstate.IOError, "unpacking the member to the temporary folder, which TMPDIR selects: %w", failed.Err)
	}
	return nil, err
}

func (m *Member) open(ctx context.Context) (io.ReadCloser, error) {
	e := m.Entry
	codec, known := methods[e.Method]
	switch {
	case !known:
		return nil, unknownMethod(e.Method)
	case e.Offset < 0 || e.Stored < 0 || e.Size < 0 || e.Stored > m.Archive.Size()-e.Offset:
		return nil, damaged("ZIP archive", errors.New("the member lies outside it"))
	case e.Size == 0 && e.CRC == 0 && (e.Stored == 0 || e.Method == lzmaMethod):
		return io.NopCloser(bytes.NewReader(nil)), nil
	}
	raw, err := m.Archive.OpenRange(ctx, e.Offset, e.Stored)
	if err != nil {
		return nil, err
	}
	content := &checked{ctx: ctx, r: raw, left: e.Size, want: e.CRC}
	r := &closing{content, raw.Close}
	switch {
	case codec != "":
		d := NewDecoder(ctx, codec)
		content.r, r.close = d, func() error { d.Close(); return raw.Close() }
		err = d.Reset(raw)
	case e.Method == lzmaMethod:
		content.r, err = openLZMA(bufio.NewReaderSize(raw, 64<<10), e.Size)
	}
	if err != nil {
		return nil, errors.Join(damaged("member", err), r.Close())
	}
	return r, nil
}

// openLZMA gives the LZMA decoder the header of an .lzma file in place of ZIP's header.
func openLZMA(in io.Reader, size int64) (io.Reader, error) {
	var head [9]byte // a version, the length of the rest, the properties and the dictionary's size
	if _, err := io.ReadFull(in, head[:]); err != nil {
		return nil, err
	}
	window := max(min(int64(binary.LittleEndian.Uint32(head[5:])), size), lzma.MinDictCap)
	if err := checkWindow(window); err != nil {
		return nil, err
	}
	header := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(head[4:5], uint32(window)), uint64(size))
	return lzma.NewReader(io.MultiReader(bytes.NewReader(header), in))
}

// checked compares the content of a member with its size and its checksum.
type checked struct {
	ctx       context.Context
	r         io.Reader
	left      int64
	sum, want uint32
	err       error
}

func (c *checked) Read(p []byte) (int, error) {
	c.err = cmp.Or(c.err, c.ctx.Err())
	if c.err != nil {
		return 0, c.err
	}
	var n int
	if c.left > 0 {
		n, c.err = guardedRead(c.r, p[:min(int64(len(p)), c.left)])
		c.left, c.sum = c.left-int64(n), crc32.Update(c.sum, crc32.IEEETable, p[:n])
	}
	if c.left == 0 && c.err == nil {
		_, c.err = io.ReadFull(c.r, make([]byte, 1))
		if c.err == nil {
			c.err = errors.New("it is longer than the directory says")
		}
	}
	switch {
	case c.err == nil, c.err == io.EOF && c.left == 0 && c.sum == c.want:
		return n, c.err
	case c.err == io.EOF && c.left > 0:
		c.err = errors.New("it is shorter than the directory says")
	case c.err == io.EOF:
		c.err = errors.New("its checksum is wrong")
	}
	c.err = damaged("member", c.err)
	return 0, c.err
}
