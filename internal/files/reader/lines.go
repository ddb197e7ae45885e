package reader

import (
	"bytes"
	"context"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/source"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// A log is text without columns. Its commas and quotes look like damaged CSV, so it must be read with one value for each line.
// The delimiter none asks for that. Inspect also chooses it for a log that cannot be read as CSV.

// noDelimiter is the delimiter of a file that is read by lines. No text contains it.
const noDelimiter = "\x00"

// ByLines reports whether each line of a CSV file is one value.
func (l *Layout) ByLines() bool { return l.Dialect.Delimiter == noDelimiter }

// setLineDefaults turns off the detections that would drop a line or change its text.
func (o *Options) setLineDefaults() {
	o.allText = o.allText || o.Table == nil
	if o.quote == nil {
		o.quote = new(byte(0))
	}
	if o.skip == nil {
		o.skip = new(0)
	}
	if o.skipSpace == nil {
		o.skipSpace = new(false)
	}
}

// logName matches names such as app.log, app.log.1.gz, access_log and syslog.
var logName = regexp.MustCompile(`(^|[._-]|sys)log([._-][\d._-]+)?(\.(gz|zst|bz2|xz))?$`)

func hasLogName(f source.File) bool { return logName.MatchString(strings.ToLower(path.Base(f.Name()))) }

// mayReadByLines reports whether the options and the names of the files allow one column of lines.
func (o *Options) mayReadByLines(files []source.File) bool {
	describesFields := o.delimiter != "" || o.quote != nil || o.ragged() || len(o.Columns) > 1 || len(o.names) > 1 || len(o.LeadingTypes) > 1
	takesLines := o.Table == nil || len(o.names) == 1 || o.Table.NumFields() == 1 && o.Table.Field(0).Type.ID() == arrow.STRING
	hasFormat := func(f source.File) bool { return extensions[extension(f.Name())] != "" }
	return !o.NoLines && !describesFields && takesLines && !slices.ContainsFunc(files, hasFormat)
}

// isLog reports whether a file is text without columns. A table with a few bad rows is not, so its errors are still reported.
func (in *inspection) isLog(ctx context.Context, f source.File) bool {
	l := in.newLayout(f)
	l.Encoding, l.MaxRow = in.encoding, textrows.DefaultMaxRow
	if err := detectFormat(ctx, f, in.Options, l); err != nil || l.Format != CSV {
		return false
	}
	found, err := in.sniff(ctx, &fileInfo{file: f, layout: l})
	if namesColumns := err == nil && len(found.Header) > 1 && !found.Doubtful && found.Shape.SkipLines == 0; namesColumns {
		return false
	}
	sample, _, err := readSample(ctx, f, l, 0)
	return err == nil && (hasLogName(f) || isProse(sample))
}

// isProse reports whether spaces far outnumber delimiters in the first line of a text, and in two thirds of all.
func isProse(text []byte) bool {
	var lines, prose int
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		delimiters := 0
		for _, d := range []byte(textrows.Delimiters) {
			delimiters += bytes.Count(line, []byte{d})
		}
		lines++
		if bytes.Count(line, []byte(" ")) > 2*delimiters {
			prose++
		} else if lines == 1 {
			return false
		}
	}
	return 3*prose >= 2*lines
}

// inspectAsLog inspects files by lines after they have failed as CSV with cause. It returns cause unless they are logs.
func (in *inspection) inspectAsLog(ctx context.Context, files []source.File, o Options, cause error) (*Dataset, error) {
	code := sqlstate.CodeOf(cause)
	isLayout := code == sqlstate.BadCopyFormat || code == sqlstate.UndefinedColumn && o.Table != nil
	if !isLayout || !o.mayReadByLines(files) || slices.ContainsFunc(files, func(f source.File) bool { return !in.isLog(ctx, f) }) {
		return nil, cause
	}
	o.delimiter = noDelimiter
	d, err := Inspect(ctx, files, o)
	if err != nil {
		return nil, err
	}
	notice := "the text has no regular columns, so each line is read as one value; " + o.Syntax.Option("delimiter", "") + " overrides this"
	d.Notices = slices.Insert(d.Notices, 0, files[0].Name()+": "+notice)
	return d, nil
}
