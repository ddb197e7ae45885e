package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"strings"

	"skein/internal/files/avroread"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textenc"
	"skein/internal/files/unpack"
	"skein/internal/files/xlsx"
	"skein/sqlstate"
)

// Format is a file format.
type Format string

// The formats.
const (
	CSV     Format = "csv"
	JSON    Format = "json" // JSON Lines, or an array of rows
	Parquet Format = "parquet"
	Arrow   Format = "arrow" // an IPC file or stream
	Avro    Format = "avro"  // an object container file
	XLSX    Format = "xlsx"  // an Excel workbook
)

var extensions = map[string]Format{
	"csv": CSV, "tsv": CSV, "tab": CSV, "psv": CSV, "tbl": CSV,
	"json": JSON, "jsonl": JSON, "ndjson": JSON,
	"parquet": Parquet, "parq": Parquet, "pq": Parquet,
	"arrow": Arrow, "arrows": Arrow, "ipc": Arrow, "feather": Arrow,
	"avro": Avro, "xlsx": XLSX, "xlsm": XLSX, "xltx": XLSX, "xltm": XLSX,
}

// foreign has the magic bytes of unsupported formats that are often mistaken for supported ones.
var foreign = []struct{ magic, what, hint string }{
	{"PK\x03\x04", "a ZIP archive or a workbook inside a compressed file or an archive", "Unpack it first."},
	{"\xd0\xcf\x11\xe0", "a compressed Excel 97-2003 workbook (.xls)", "Save it as .xlsx."},
	{"7z\xbc\xaf\x27\x1c", "a 7z archive", "Unpack it first, or pack it as ZIP."},
	{"Rar!\x1a\x07", "a RAR archive", "Unpack it first, or pack it as ZIP."},
	{"\x5d\x00\x00", "compressed with LZMA", "Decompress it first."},
	{"LZIP\x01", "compressed with lzip", "Decompress it first."},
	{"\x1f\x9d", "compressed with compress (.Z)", "Decompress it first."},
	{"%PDF-1.", "a PDF document", "Save its table as CSV."},
	{"\x04\x22\x4d\x18", "compressed with LZ4", "Decompress it first."},
	{"<!DOCTYPE html", "a web page", "Save its table as CSV."},
	{"<html", "a web page", "Save its table as CSV."},
	{"<?xml ", "XML", "Convert it to CSV or JSON."},
	{"SQLite format 3\x00", "an SQLite database", "Export its tables as CSV."},
}

// extension returns the extension of a name in lower case, before that of a compression.
func extension(name string) string {
	name = strings.ToLower(name)
	for _, suffix := range []string{".gz", ".gzip", ".zst", ".zstd", ".bz2", ".xz"} {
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
	default:
		l.Compression = unpack.Detect(head)
	}
	if l.Compression != "" {
		if r, err = openStream(ctx, f, l); err == nil {
			head, err = readHead(r, headBytes)
		}
		if err != nil {
			return err
		}
	}
	if l.Compression == "" {
		if isWorkbook, err := xlsx.Detect(ctx, f, head); err != nil || isWorkbook {
			l.Format = XLSX
			if err == nil && cmp.Or(o.Format, XLSX) != XLSX {
				err = sqlstate.New(sqlstate.BadCopyFormat, "the format of the file is %s, not %s", XLSX, o.Format)
			}
			return err
		}
	}
	if err := refusePacked(ctx, f, l, head); err != nil {
		return err
	}
	for _, kind := range foreign {
		// Markup can be the first value of a file that COPY TO has written.
		if bytes.HasPrefix(head, []byte(kind.magic)) && !(kind.magic[0] == '<' && o.Syntax == textcol.Copy && o.header != nil && !*o.header) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "the file is %s", kind.what).WithHint("%s", kind.hint)
		}
	}
	var evident Format
	switch {
	case bytes.HasPrefix(head, []byte("PAR1\x15")):
		evident = Parquet
	case bytes.HasPrefix(head, []byte(arrowFileMagic+"\x00")), bytes.HasPrefix(head, []byte("\xff\xff\xff\xff")):
		evident = Arrow
	case bytes.HasPrefix(head, []byte(avroread.Magic)):
		evident = Avro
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
	if l.Format == XLSX {
		return sqlstate.New(sqlstate.BadCopyFormat, "the file is no workbook: it starts with %.12q", head).WithHint("If it is text, give %s.", o.Syntax.Option("format", string(CSV)))
	}
	if l.Format == Parquet && !bytes.HasPrefix(head, []byte("PAR")) {
		return sqlstate.New(sqlstate.BadCopyFormat, "the file is not Parquet: it starts with %.12q", head)
	}
	if l.Compression != "" && (l.Format == Parquet || bytes.HasPrefix(head, []byte(arrowFileMagic+"\x00"))) {
		return sqlstate.New(sqlstate.FeatureNotSupported, "a %s file cannot be read inside %s", l.Format, l.Compression).WithHint("Decompress it first.")
	}
	return nil
}

// refusePacked refuses the unsupported formats that cannot be identified by their first bytes alone.
func refusePacked(ctx context.Context, f source.File, l *Layout, head []byte) error {
	const orc = "ORC"
	refuse := func(what, hint string) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "the file is %s", what).WithHint("%s", hint)
	}
	switch {
	case len(head) > 264 && string(head[257:262]) == "ustar" && (head[99] == 0 || head[262] == 0 || head[264] == 0):
		return refuse("a tar archive", "Unpack it first, or pack it as ZIP.")
	case l.Compression != "" && unpack.Detect(head) != "":
		return refuse("compressed twice", "Decompress it first.")
	case (l.Member != nil || l.Compression != "") && unpack.IsZip(head) && !strings.HasPrefix(extension(f.Name()), "xls"):
		return refuse("a ZIP archive or a document inside another archive", "Unpack the outer one first.")
	case !bytes.HasPrefix(head, []byte(orc)):
		return nil
	}
	// A header such as ORCID starts alike. The letters recur before the last byte.
	isORC := bytes.IndexByte(head, 0) >= 0
	if n := int64(len("\x03" + orc + ".")); !isORC && l.Compression == "" && f.Size() > n {
		r, err := f.OpenRange(ctx, f.Size()-n, n)
		if err != nil {
			return err
		}
		tail, err := readHead(r, n)
		if err != nil {
			return err
		}
		isORC = bytes.HasPrefix(tail, []byte("\x03"+orc))
	}
	if isORC {
		return refuse("an ORC file, which is not supported", "Convert it to Parquet, for example with pyarrow.orc.read_table and pyarrow.parquet.write_table.")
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
	d := unpack.NewDecoder(ctx, l.Compression)
	s := &stream{Reader: d, close: func() error { d.Close(); return raw.Close() }}
	if err := d.Reset(raw); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	if l.Member != nil || l.MaxExpansion != 0 || l.Compression != unpack.Gzip && l.Compression != unpack.Zstd {
		s.Reader = l.limit().Reader(d, l.stored(f))
	}
	return s, nil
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

func (s *textStream) notice(l *Layout) string { return l.encodingNotice(s.Encoding()) }

// encodingNotice returns the notice for a guessed encoding, or "".
func (l *Layout) encodingNotice(encoding string) string {
	if l.Encoding != "" || encoding != textenc.Windows1252 {
		return ""
	}
	return "the text is not UTF-8, and is read as Windows-1252; " + l.Conventions.Syntax.Option("encoding", "") + " overrides this"
}
