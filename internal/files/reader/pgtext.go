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

// textComparison compares rows with their meaning in PostgreSQL's text format.
type textComparison struct {
	Families []textcol.Family // a parameter: those of the fields
	nulls    []string
	Differs  int64 // the first line that PostgreSQL would read differently, or 0
	Escaped  int64 // the first line with an escape that PostgreSQL writes, or 0
	Literal  bool  // a backslash starts no such escape, so PostgreSQL has not written the file
	Null     bool  // a value is \N, which no other format has
	Invalid  bool  // PostgreSQL would refuse a value
}

// escapedText matches a value whose backslashes are all escapes of the text format.
var escapedText = regexp.MustCompile(`^(\\N|([^\\]|\\[[:punct:]bfnrtv0-7 \t]|\\x[[:xdigit:]])*)$`)

func (*textComparison) kind() string { return "text format" }

func (c *textComparison) empty(p *pass) survey {
	return &textComparison{Families: slices.Clone(c.Families), nulls: p.layout.Conventions.Nulls}
}

func (c *textComparison) add(later survey, shift int64) error {
	o := later.(*textComparison)
	c.Invalid = o.Invalid
	if c.Invalid {
		return errEnough
	}
	c.Null, c.Literal = c.Null || o.Null, c.Literal || o.Literal
	c.Differs, c.Escaped = cmp.Or(c.Differs, shifted(o.Differs, shift)), cmp.Or(c.Escaped, shifted(o.Escaped, shift))
	return nil
}

func (c *textComparison) run(b *textrows.Block) {
	*c = textComparison{Families: c.Families, nulls: c.nulls}
	for _, row := range b.Rows {
		fields := b.Fields(row)
		for i, cell := range fields[:min(len(fields), len(c.Families))] {
			text, quoted := cell.Text(b.Data), cell.Kind() == textrows.Quoted
			switch {
			case !quoted && slices.ContainsFunc(c.nulls, func(null string) bool { return null == string(text) }):
			case c.Families[i] != textcol.Text:
				c.Invalid = c.Invalid || quoted || len(text) == 0
			case bytes.IndexByte(text, '\\') >= 0:
				c.Differs, c.Escaped = cmp.Or(c.Differs, row.Line), cmp.Or(c.Escaped, row.Line)
				c.Null = c.Null || string(text) == `\N`
				c.Literal = c.Literal || !escapedText.Match(text)
			case quoted || len(text) == 0 && c.nulls == nil:
				c.Differs = cmp.Or(c.Differs, row.Line)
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
	all, _, err := surveyFile(ctx, in.newPass(info), &textComparison{Families: families})
	if err != nil || all.Invalid || all.Differs == 0 {
		return err
	}
	if all.Escaped == 0 || all.Literal && !all.Null {
		info.notice("the file is read as CSV, and PostgreSQL's format text would read line %d otherwise; FORMAT csv confirms this", all.Differs)
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "line %d has an escape of PostgreSQL's format text, which CSV lacks", all.Escaped).
		WithHint(`Give FORMAT csv and the DELIMITER. For the format text, use COPY FROM STDIN or psql's \copy.`)
}
