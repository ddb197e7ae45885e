package reader

import (
	"bytes"
	"cmp"
	"context"
	"regexp"
	"slices"

	"skein/internal/files/textcol"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// textComparison compares the rows of one block with their meaning in PostgreSQL's text format.
type textComparison struct {
	families []textcol.Family // of the fields
	nulls    []string
	differs  int64 // the first line that PostgreSQL would read differently, or 0
	escaped  int64 // the first line with an escape that PostgreSQL writes, or 0
	literal  bool  // a backslash starts no such escape, so PostgreSQL has not written the file
	null     bool  // a value is \N, which no other format has
	invalid  bool  // PostgreSQL would refuse a value
}

// escapedText matches a value whose backslashes are all escapes of the text format.
var escapedText = regexp.MustCompile(`^(\\N|([^\\]|\\[[:punct:]bfnrtv0-7 \t]|\\x[[:xdigit:]])*)$`)

func (c *textComparison) run(b *textrows.Block) {
	*c = textComparison{families: c.families, nulls: c.nulls}
	for _, row := range b.Rows {
		fields := b.Fields(row)
		for i, cell := range fields[:min(len(fields), len(c.families))] {
			text, quoted := cell.Text(b.Data), cell.Kind() == textrows.Quoted
			switch {
			case !quoted && slices.ContainsFunc(c.nulls, func(null string) bool { return null == string(text) }):
			case c.families[i] != textcol.Text:
				c.invalid = c.invalid || quoted || len(text) == 0
			case bytes.IndexByte(text, '\\') >= 0:
				c.differs, c.escaped = cmp.Or(c.differs, row.Line), cmp.Or(c.escaped, row.Line)
				c.null = c.null || string(text) == `\N`
				c.literal = c.literal || !escapedText.Match(text)
			case quoted || len(text) == 0 && c.nulls == nil:
				c.differs = cmp.Or(c.differs, row.Line)
			}
		}
	}
}

// checkTextFormat gives a notice if a PostgreSQL client's COPY names no format, and PostgreSQL would read
// other values from the file. Its default format has no quotes, but backslash escapes and empty texts.
// It fails for a file with that format's escapes, which would be stored as wrong values.
func (in *inspection) checkTextFormat(ctx context.Context, info *fileInfo) error {
	l := info.layout
	if !in.PostgreSQL || in.Format != "" || in.Table == nil || l.Shape.Header && in.header == nil || l.Compression != "" || l.Member != nil ||
		l.Dialect.Delimiter != "\t" && in.delimiter == "" && l.Shape.Width > 1 {
		return nil
	}
	families := in.families(info, l.Shape.Width)
	if !slices.Contains(families, textcol.Text) {
		return nil
	}
	all := textComparison{families: families, nulls: l.Conventions.Nulls}
	fresh := all
	err := survey(ctx, in, &fileInfo{file: info.file, layout: l}, func() (*textComparison, error) { return new(fresh), nil }, func(c *textComparison, _ *textrows.Block) error {
		if all.invalid = c.invalid; all.invalid {
			return errEnough
		}
		all.null = all.null || c.null
		all.differs, all.escaped, all.literal = cmp.Or(all.differs, c.differs), cmp.Or(all.escaped, c.escaped), all.literal || c.literal
		return nil
	})
	if err != nil || all.invalid || all.differs == 0 {
		return err
	}
	if all.escaped == 0 || all.literal && !all.null {
		info.notice("the file is read as CSV, and PostgreSQL's format text would read line %d otherwise; FORMAT csv confirms this", all.differs)
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "line %d has an escape of PostgreSQL's format text, which CSV lacks", all.escaped).
		WithHint(`Give FORMAT csv and the DELIMITER. For the format text, use COPY FROM STDIN or psql's \copy.`)
}
