package reader

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textenc"
	"skein/sqlstate"
)

// Format is a file format.
type Format string

// The formats.
const (
	CSV     Format = "csv"
	JSON    Format = "json" // JSON Lines, or an array of objects
	Parquet Format = "parquet"
	Arrow   Format = "arrow" // an IPC file or stream
)

var extensions = map[string]Format{
	"csv": CSV, "tsv": CSV, "tab": CSV, "psv": CSV, "tbl": CSV,
	"json": JSON, "jsonl": JSON, "ndjson": JSON,
	"parquet": Parquet, "parq": Parquet, "pq": Parquet,
	"arrow": Arrow, "arrows": Arrow, "ipc": Arrow, "feather": Arrow,
}

// The compressions of a whole file.
const (
	gzipped   = "gzip"
	zstandard = "zstd"
)

// maxZstdWindow bounds the memory of a decoder. It admits `zstd --long`.
const maxZstdWindow = 128 << 20

// foreign has the first bytes of files that are often mistaken for readable ones.
var foreign = []struct{ magic, what, hint string }{
	{"PK\x03\x04", "a ZIP archive or an Excel workbook", "Unpack it, or save the sheet as CSV."},
	{"\xd0\xcf\x11\xe0", "an Excel workbook", "Save the sheet as CSV."},
	{"\xfd7zXZ\x00", "compressed with xz", "Decompress it first."},
	{"BZh91AY", "compressed with bzip2", "Decompress it first."},
	{"\x04\x22\x4d\x18", "compressed with LZ4", "Decompress it first."},
	{"<!DOCTYPE html", "a web page", "Save its table as CSV."},
	{"<html", "a web page", "Save its table as CSV."},
	{"<?xml ", "XML", "Convert it to CSV or JSON."},
	{"Obj\x01", "an Avro file", "Convert it to Parquet."},
	{"SQLite format 3\x00", "an SQLite database", "Export its tables as CSV."},
}

// extension returns the extension of a name in lower case, before that of a compression.
func extension(name string) string {
	name = strings.ToLower(name)
	for _, suffix := range []string{".gz", ".gzip", ".zst", ".zstd"} {
		name = strings.TrimSuffix(name, suffix)
	}
	return strings.TrimPrefix(path.Ext(name), ".")
}

// detectFormat sets the format and the compression of a layout. The first bytes decide,
// and otherwise the extension.
func detectFormat(ctx context.Context, f source.File, o *Options, l *Layout) error {
	const headBytes = 512
	r, err := f.OpenRange(ctx, 0, min(f.Size(), headBytes))
	if err != nil {
		return err
	}
	head, err := readHead(r, headBytes)
	if err != nil {
		return err
	}
	switch {
	case o.compression == textcol.None:
	case bytes.HasPrefix(head, []byte("PAR1\x15")), bytes.HasPrefix(head, []byte(arrowFileMagic+"\x00")): // these compress inside the file
	case o.compression != "":
		l.Compression = o.compression
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		l.Compression = gzipped
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")), len(head) > 4 && head[0]>>4 == 5 && string(head[1:4]) == "\x2a\x4d\x18":
		l.Compression = zstandard
	}
	if l.Compression != "" {
		if r, err = openStream(ctx, f, l); err == nil {
			head, err = readHead(r, headBytes)
		}
		if err != nil {
			return err
		}
	}
	for _, kind := range foreign {
		// Markup can be the first value of a file that COPY TO has written.
		if bytes.HasPrefix(head, []byte(kind.magic)) && !(kind.magic[0] == '<' && o.Syntax == textcol.Copy && o.header != nil && !*o.header) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "the file is %s", kind.what).WithHint("%s", kind.hint)
		}
	}
	if len(head) > 262 && string(head[257:262]) == "ustar" && head[99] == 0 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "the file is a tar archive").WithHint("Unpack it first.")
	}
	var evident Format
	switch {
	case bytes.HasPrefix(head, []byte("PAR1\x15")):
		evident = Parquet
	case bytes.HasPrefix(head, []byte(arrowFileMagic+"\x00")), bytes.HasPrefix(head, []byte("\xff\xff\xff\xff")):
		evident = Arrow
	}
	switch l.Format = cmp.Or(o.Format, evident); {
	case evident != "" && l.Format != evident:
		return sqlstate.New(sqlstate.BadCopyFormat, "the format of the file is %s, not %s", evident, l.Format)
	case l.Format != "":
	case extensions[extension(f.Name())] != "":
		l.Format = extensions[extension(f.Name())]
	case looksLikeJSON(head):
		l.Format = JSON
	default:
		l.Format = CSV
	}
	if l.Format == Parquet && !bytes.HasPrefix(head, []byte("PAR")) {
		return sqlstate.New(sqlstate.BadCopyFormat, "the file is not Parquet: it starts with %.12q", head)
	}
	if l.Compression != "" && (l.Format == Parquet || bytes.HasPrefix(head, []byte(arrowFileMagic+"\x00"))) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a %s file cannot be read inside %s", l.Format, l.Compression).WithHint("Decompress it first.")
	}
	return nil
}

func looksLikeJSON(head []byte) bool {
	letters := bytes.Map(func(r rune) rune {
		if r <= ' ' || r > '~' { // also a byte order mark, and the zeros of UTF-16
			return -1
		}
		return r
	}, head)
	return bytes.HasPrefix(bytes.TrimPrefix(letters, []byte("[")), []byte(`{"`))
}

// readHead reads up to n bytes and closes r.
func readHead(r io.ReadCloser, n int64) ([]byte, error) {
	head, err := io.ReadAll(io.LimitReader(r, n))
	return head, errors.Join(err, r.Close())
}

// stream is the content of a file.
type stream struct {
	io.Reader
	close func() error
}

func (s *stream) Close() error { return s.close() }

// openStream returns the decompressed content of a file.
func openStream(ctx context.Context, f source.File, l *Layout) (io.ReadCloser, error) {
	raw, err := f.OpenRange(ctx, 0, f.Size())
	if err != nil || l.Compression == "" {
		return raw, err
	}
	s := &stream{close: raw.Close}
	if in := bufio.NewReaderSize(raw, 64<<10); l.Compression == gzipped {
		s.Reader, err = gzip.NewReader(in)
	} else {
		var d *zstd.Decoder
		if d, err = zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxZstdWindow)); err == nil {
			s.Reader, s.close = d, func() error { d.Close(); return raw.Close() }
		}
	}
	d := decompressed{s.Reader, l.Compression}
	if err != nil {
		return nil, errors.Join(d.damaged(err), raw.Close())
	}
	s.Reader = d
	return s, nil
}

// decompressed gives the errors of a decompressor a SQLSTATE.
type decompressed struct {
	r     io.Reader
	codec string
}

func (d decompressed) Read(p []byte) (int, error) {
	n, err := d.r.Read(p)
	if err != nil && err != io.EOF {
		err = d.damaged(err)
	}
	return n, err
}

func (d decompressed) damaged(err error) error {
	if _, known := errors.AsType[*sqlstate.Error](err); known {
		return err
	}
	return sqlstate.New(sqlstate.DataCorrupted, "the %s data is damaged or incomplete: %w", d.codec, err)
}

// textStream is the content of a file as UTF-8.
type textStream struct {
	*textenc.Reader
	io.Closer
}

func openTextStream(ctx context.Context, f source.File, l *Layout) (*textStream, error) {
	r, err := openStream(ctx, f, l)
	if err != nil {
		return nil, err
	}
	text, err := textenc.NewReader(r, l.Encoding)
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return &textStream{text, r}, nil
}

// notice tells of an encoding that was guessed. It is "" otherwise.
func (s *textStream) notice(l *Layout) string {
	if l.Encoding != "" || s.Encoding() != textenc.Windows1252 {
		return ""
	}
	return "the text is not UTF-8, and is read as Windows-1252; " + l.Conventions.Syntax.Option("encoding", "") + " overrides this"
}
