package reader

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/csvsniff"
	"skein/internal/files/source"
	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sql"
	"skein/sqlstate"
)

// indexName is the name of an unnamed first column.
const indexName = "index"

// sampleBytes is the least size of a sample.
const sampleBytes = 64 << 10

// readSample returns the first lines of a text file, and whether they are all of it.
func readSample(ctx context.Context, f source.File, l *Layout, skip int) (sample []byte, whole bool, err error) {
	return readAtLeast(ctx, f, l, skip, sampleBytes)
}

func readAtLeast(ctx context.Context, f source.File, l *Layout, skip, least int) (sample []byte, whole bool, err error) {
	const lines = 30
	stream, err := openTextStream(ctx, f, l)
	if err != nil {
		return nil, false, err
	}
	var text bytes.Buffer
	for n := int64(least); ; n = int64(text.Len()) {
		_, err = io.CopyN(&text, stream, n)
		found := max(bytes.Count(text.Bytes(), []byte("\n")), bytes.Count(text.Bytes(), []byte("\r"))) - skip
		if whole = err == io.EOF; whole {
			err = nil
		}
		if err != nil || whole || found >= lines || found > 2 && text.Len() >= 4<<20 || text.Len() >= l.MaxRow {
			return text.Bytes(), whole, errors.Join(err, stream.Close())
		}
	}
}

func (in *inspection) sniff(ctx context.Context, info *fileInfo) (csvsniff.Result, error) {
	l := info.layout
	given := csvsniff.Given{
		Delimiter: in.delimiter, Comment: in.comment, Quote: in.quote, Escape: in.escape, BareCR: in.bareCR, SkipSpace: in.skipSpace,
		Header: in.header, Skip: in.skip, Index: in.index, Conventions: &l.Conventions,
		Usual: map[string]string{"tsv": "\t", "tab": "\t", "psv": "|", "tbl": "|"}[extension(info.file.Name())],
	}
	if info.file.Name() != in.firstName {
		given.First = in.firstCSV
	}
	if in.Table != nil {
		names := newMatcher(in.Table)
		given.IsColumn = func(name string) bool { return names.find(name) >= 0 }
		given.Columns = func(width int) []textcol.Family { return in.families(info, width) }
	}
	if in.Columns != nil {
		names := newMatcher(arrow.NewSchema(in.Columns, nil))
		given.IsColumn = func(name string) bool { return names.find(name) >= 0 }
	}
	if in.delimiter == noDelimiter && in.header == nil {
		given.Header = new(false)
	}
	if in.ragged() {
		given.Ragged = &csvsniff.Ragged{Pad: in.NullPadding, Width: len(in.Columns)}
		given.Declared = in.declaredFamilies(info)
	}
	if in.PostgreSQL && in.skipSpace == nil && in.Format == CSV {
		given.SkipSpace = new(false)
	}
	for least := sampleBytes; ; least *= 8 {
		sample, whole, err := readAtLeast(ctx, info.file, l, orElse(in.skip, 0), least)
		if err != nil {
			return csvsniff.Result{}, err
		}
		switch found := csvsniff.Sniff(sample, whole, given); {
		case found.Unclear != nil:
			return found, found.Unclear
		case found.Broken == nil:
			return found, nil
		case whole || len(sample) >= l.MaxRow || !errors.Is(found.Broken.Err, textrows.ErrUnclosed): // else the first row may be longer
			return found, prefixed(l.withHint(found.Broken.Err), "line %d", found.Broken.Line)
		}
	}
}

// families returns those of the table's columns that take a row of width fields by position, or nil
// if the width is wrong.
func (in *inspection) families(info *fileInfo, width int) (families []textcol.Family) {
	names := newMatcher(in.Table)
	for _, name := range in.positions(info, width) {
		family := textcol.Text
		if at := names.find(name); at >= 0 {
			family = textcol.FamilyOfType(in.Table.Field(at).Type)
		}
		families = append(families, family)
	}
	if len(families) != width {
		return nil
	}
	return families
}

// sniffFirst returns the layout of the first file, or nil if it has none. The inspection of
// that file reports its errors.
func (in *inspection) sniffFirst(ctx context.Context, f source.File) *csvsniff.Result {
	l := in.newLayout(f)
	l.Encoding, l.MaxRow = in.encoding, cmp.Or(in.maxRow, textrows.DefaultMaxRow)
	if err := detectFormat(ctx, f, in.Options, l); err != nil || l.Format != CSV {
		return nil
	}
	found, err := in.sniff(ctx, &fileInfo{file: f, layout: l})
	if err != nil {
		return nil
	}
	return &found
}

// positions returns the columns that take the fields of a row by position: those of the
// option, or of the table. Partitions are left out if the row is too short for them.
func (in *inspection) positions(info *fileInfo, width int) []string {
	names := slices.Clone(in.names)
	if names == nil {
		for _, f := range in.Table.Fields() {
			names = append(names, f.Name)
		}
	}
	if len(names) <= width {
		return names
	}
	path := &fileInfo{file: info.file, layout: info.layout}
	_ = in.addPathColumns(path) // It fails only for a column of the file, and path has none.
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(path.columns, func(c *fileColumn) bool { return c.name == name })
	})
}

func (in *inspection) inspectCSV(ctx context.Context, info *fileInfo) error {
	l := info.layout
	found, err := in.sniff(ctx, info)
	if err != nil {
		return err
	}
	if found.ShortHeader && !in.SkipBad && !in.NullPadding {
		return sqlstate.New(sqlstate.BadCopyFormat, "line %d has %d fields, but the rows below have %d", found.Shape.SkipLines+1, found.Shape.Width, found.Shape.Width+1).
			WithHint("If the rows start with row names, give %s. If that line is a title, give %s.", in.Syntax.Option("index", "true"), in.Syntax.Option("skip", strconv.Itoa(found.Shape.SkipLines+1)))
	}
	if found.Empty && in.Table != nil && !orElse(in.header, true) {
		found.Empty, found.Shape.Width = false, len(in.positions(info, in.Table.NumFields()))
	}
	if found.Empty && in.Columns != nil {
		found.Empty, found.Shape.Width = false, len(in.Columns)
	}
	l.continues = found.Inherited != nil
	if l.continues {
		found.Header = found.Inherited
	}
	l.Conventions.QuotedValues, l.Conventions.Exported = in.Table != nil, in.Syntax == textcol.Copy && in.delimiter != ""
	found.AllQuoted = found.AllQuoted && !(in.PostgreSQL && in.Format == CSV) // In PostgreSQL's CSV, a quoted field is never NULL.
	l.Dialect, l.Shape, l.Conventions.QuotedNulls, l.empty = found.Dialect, found.Shape, found.AllQuoted, found.Empty
	info.notices = append(info.notices, found.Notices...)
	l.Conventions.QuotedEmpty = found.AllQuoted && found.Typed && l.Conventions.Nulls == nil
	if l.Conventions.QuotedEmpty {
		info.notice(`every field has quotes, so "" is read as NULL; %s keeps it as empty text`, in.Syntax.Option("null", textcol.Empty))
	}
	if in.ragged() {
		if err := in.widenRagged(ctx, info, &found); err != nil {
			return err
		}
	}
	if l.Shape.Width > sql.MaxColumns+1 {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "line %d has %d fields, but a table can have only %d columns", l.Shape.SkipLines+1, l.Shape.Width, sql.MaxColumns)
	}
	profiles, err := in.surveyCSV(ctx, info)
	if err != nil || found.Empty {
		return err
	}
	if err := in.checkTextFormat(ctx, info); err != nil {
		return err
	}
	return in.nameColumns(info, found.Header, profiles)
}

// pandasUnnamed is the name that pandas gives a column without one.
var pandasUnnamed = regexp.MustCompile(`^unnamed: \d+$`)

// nameColumns makes columns of the fields of a file. header is nil if it has none.
func (in *inspection) nameColumns(info *fileInfo, header []string, profiles []textcol.Profile) error {
	l, option := info.layout, in.Syntax.Option
	names := slices.Clone(header)
	written, listed := in.writtenNames(header, len(profiles)), 0
	if written != nil {
		names = written
	}
	if in.names != nil || header == nil && in.Table != nil {
		names = in.positions(info, len(profiles))
		listed = len(names)
	}
	// A delimiter at the end of each row makes a last field without a name or a value.
	width := len(profiles)
	for width > 1 && profiles[width-1].Empty() && (width > len(names) && (names != nil || width == len(profiles)) || width <= len(names) && names[width-1] == "") {
		width--
		l.Blank = append(l.Blank, width)
	}
	if listed > 0 && listed < width && in.LeadingNames {
		all := make([]string, width)
		copy(all, header)
		copy(all, written)
		copy(all, names)
		names = all
	}
	if listed > 0 && len(names) != width {
		list := "names"
		if in.Columns != nil {
			list = "columns"
		}
		return sqlstate.New(sqlstate.BadCopyFormat, "the rows have %d fields, but there are %d columns to load", width, len(names)).
			WithHint("%s lists the columns of the file.", option(list, ""))
	}
	for i := range width {
		c := &fileColumn{from: Source{Field: i}, profile: &profiles[i]}
		if i < len(names) {
			c.name = names[i]
		}
		if i >= listed && written == nil && in.Table == nil {
			c.name = strings.ToLower(c.name)
		}
		unnamed := c.name == "" || written == nil && in.Columns == nil && pandasUnnamed.MatchString(strings.ToLower(c.name)) && (in.Table == nil || newMatcher(in.Table).find(c.name) < 0)
		switch {
		case i == 0 && unnamed && header != nil && width > 1:
			if !orElse(in.index, true) {
				continue
			}
			c.name, c.optional = indexName, in.index == nil && c.profile.Integers()
			if in.Table == nil && in.index == nil {
				info.notice("the first column has no name, and is loaded as %q; %s leaves it out", indexName, option("index", "false"))
			}
		case unnamed:
			c.name = fmt.Sprintf("column%d", i+1)
		}
		info.columns = append(info.columns, c)
	}
	return nil
}
