// Package xlsx streams the cells of Excel workbooks, in both directions.
//
// It does not use excelize. That library's row iterator gives no types and takes an XML error
// for the end of the sheet. Its typed cells and merged ranges need a whole sheet in memory. Its
// writer cuts long text silently.
package xlsx

import (
	"context"
	"io"
	"net/url"
	"path"
	"strings"

	"skein/internal/files/source"
	"skein/internal/files/unpack"
	"skein/sqlstate"
)

// maxSheets bounds the sheets and the relationships of a workbook.
const maxSheets = 100_000

// Book is an open workbook. It is used by one goroutine at a time.
type Book struct {
	// Sheets has the worksheets in the order of their tabs, without charts.
	Sheets []Sheet
	// Exported says that a Writer made the workbook, and no other program has saved it since.
	Exported bool
	// Stale says that the workbook asks to be calculated when it is opened.
	Stale bool

	file         source.File
	parts        map[string]unpack.Listed // by their names in lower case
	is1904       bool
	trueCalendar bool // the 1900 date system has no 29 February 1900
	styles       []style
	stringsPart  string
	strings      *sharedStrings // nil until a sheet is opened
}

// Sheet is a worksheet.
type Sheet struct {
	Name   string
	Hidden bool
	part   string
}

// relationship is a link from one part to another.
type relationship struct{ kind, part string }

// Open reads the list of sheets and the styles. The caller must close the Book.
func Open(ctx context.Context, f source.File, limit unpack.Limit, stored int64) (*Book, error) {
	b, err := list(ctx, f)
	if err != nil {
		return nil, err
	}
	var size int64
	for _, p := range b.parts {
		size += p.Size
	}
	if err := limit.Check(stored, size); err != nil {
		return nil, err
	}
	main, err := b.mainPart(ctx)
	if err != nil {
		return nil, err
	}
	links, err := b.relationships(ctx, main)
	if err != nil {
		return nil, err
	}
	if err := b.read(ctx, main, "workbook", func(x *lexer) { b.readWorkbook(x, links) }); err != nil {
		return nil, err
	}
	b.stringsPart = b.linked(links, "sharedStrings", path.Join(path.Dir(main), "sharedStrings.xml"))
	if part := b.linked(links, "styles", path.Join(path.Dir(main), "styles.xml")); part != "" {
		err = b.read(ctx, part, "styleSheet", func(x *lexer) { b.styles = readStyles(x) })
	}
	return b, err
}

// Close frees the shared strings.
func (b *Book) Close() error { return b.strings.close() }

func list(ctx context.Context, f source.File) (*Book, error) {
	listed, err := unpack.List(ctx, f)
	if sqlstate.CodeOf(err) == sqlstate.DataCorrupted {
		err = damaged("its ZIP directory is not valid")
	}
	if err != nil {
		return nil, err
	}
	b := &Book{file: f, parts: map[string]unpack.Listed{}}
	for _, l := range listed {
		b.parts[strings.ToLower(strings.TrimPrefix(l.Name, "/"))] = l // the last of a repeated name is the newest
	}
	return b, nil
}

func (b *Book) has(part string) bool {
	_, ok := b.parts[strings.ToLower(part)]
	return ok
}

// mainPart returns the name of the part that lists the sheets.
func (b *Book) mainPart(ctx context.Context) (string, error) {
	var links map[string]relationship
	var err error
	if b.has("_rels/.rels") {
		links, err = b.relationships(ctx, "")
	}
	if part := b.linked(links, "officeDocument", "xl/workbook.xml"); part != "" || err != nil {
		return part, err
	}
	return "", damaged("it has no list of sheets")
}

// linked returns the part with a kind of relationship. Without one, it returns the usual part
// if that exists, and otherwise "".
func (b *Book) linked(links map[string]relationship, kind, usual string) (part string) {
	for _, l := range links {
		if l.kind == kind && (part == "" || l.part < part) {
			part = l.part
		}
	}
	if part == "" && b.has(usual) {
		return usual
	}
	return part
}

// relationships returns the links of a part by their ids. The part "" is the package.
func (b *Book) relationships(ctx context.Context, part string) (map[string]relationship, error) {
	folder, base := path.Split(part)
	links := map[string]relationship{}
	return links, b.read(ctx, folder+"_rels/"+base+".rels", "Relationships", func(x *lexer) {
		x.each("Relationship", func() {
			target := strings.ReplaceAll(x.attr("Target"), `\`, "/")
			if !path.IsAbs(target) {
				target = path.Join("/", folder, target)
			}
			if plain, err := url.PathUnescape(target); err == nil && !b.has(target[1:]) {
				target = plain
			}
			links[x.attr("Id")] = (relationship{path.Base(x.attr("Type")), target[1:]})
			if len(links) > maxSheets {
				x.exceed("more than %d links", maxSheets)
			}
			x.skip()
		})
	})
}

func (b *Book) readWorkbook(x *lexer, links map[string]relationship) {
	for x.child() {
		switch string(x.name) {
		case "fileVersion":
			b.Exported, b.trueCalendar = x.attr("appName") == application, x.attr("appName") == "Calc"
		case "workbookPr":
			b.is1904 = isTrue(x.attr("date1904"))
		case "calcPr":
			b.Stale = isTrue(x.attr("fullCalcOnLoad"))
		case "sheets":
			x.each("sheet", func() { b.readSheet(x, links) })
			continue
		}
		x.skip()
	}
}

func (b *Book) readSheet(x *lexer, links map[string]relationship) {
	name, state, id := strings.ToValidUTF8(string(decodeUnits([]byte(x.attr("name")))), "\ufffd"), x.attr("state"), x.attr("id")
	switch link, known := links[id]; {
	case !known && id != "":
		x.fail("the sheet %.40q has no part", name)
	case len(b.Sheets) == maxSheets:
		x.exceed("more than %d sheets", maxSheets)
	case link.kind == "worksheet":
		b.Sheets = append(b.Sheets, Sheet{Name: name, Hidden: state != "" && state != "visible", part: link.part})
	}
	x.skip()
}

func (b *Book) loadStrings(ctx context.Context) error {
	if b.strings != nil {
		return nil
	}
	b.strings = new(sharedStrings)
	if b.stringsPart == "" {
		return nil
	}
	return b.read(ctx, b.stringsPart, "sst", b.strings.read)
}

// lex opens a part, and enters its root element.
func (b *Book) lex(ctx context.Context, part, root string) (*lexer, io.Closer, error) {
	listed, ok := b.parts[strings.ToLower(part)]
	if !ok {
		return nil, nil, damaged("it lacks the part %.80q", part)
	}
	entry, err := listed.Locate()
	if err != nil {
		return nil, nil, err
	}
	r, err := (&unpack.Member{Archive: b.file, Entry: entry}).OpenRange(ctx, 0, entry.Size)
	if err != nil {
		return nil, nil, err
	}
	x := newLexer(part, r)
	if !x.is(root) {
		x.fail("the root element is %.40q, and not %q", x.name, root)
	}
	return x, r, nil
}

// read passes the root element of a part to consume.
func (b *Book) read(ctx context.Context, part, root string, consume func(*lexer)) error {
	x, r, err := b.lex(ctx, part, root)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }() // The checksum has already verified the bytes.
	consume(x)
	return x.finish()
}
