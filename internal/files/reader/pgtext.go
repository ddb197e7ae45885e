package reader

import (
	"bytes"
	"context"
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
	invalid  bool  // PostgreSQL would refuse a value
}

func (c *textComparison) run(b *textrows.Block) {
	c.differs, c.invalid = 0, false
	for _, row := range b.Rows {
		fields := b.Fields(row)
		for i, cell := range fields[:min(len(fields), len(c.families))] {
			text, quoted := cell.Text(b.Data), cell.Kind() == textrows.Quoted
			switch {
			case !quoted && slices.ContainsFunc(c.nulls, func(null string) bool { return null == string(text) }):
			case c.families[i] != textcol.Text:
				c.invalid = c.invalid || quoted || len(text) == 0
			case c.differs == 0 && (quoted || len(text) == 0 && c.nulls == nil || bytes.IndexByte(text, '\\') >= 0):
				c.differs = row.Line
			}
		}
	}
}

// refuseTextFormat fails if a PostgreSQL client's COPY names no format, and PostgreSQL would read
// other values from the file. Its default format has no quotes, but backslash escapes and empty texts.
func (in *inspection) refuseTextFormat(ctx context.Context, info *fileInfo) error {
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
		if all.differs == 0 {
			all.differs = c.differs
		}
		return nil
	})
	if err != nil || all.invalid || all.differs == 0 {
		return err
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "line %d has a backslash, a quote or an empty text, which PostgreSQL's format text reads otherwise than CSV", all.differs).
		WithHint(`Give FORMAT csv and the DELIMITER. For the format text, use COPY FROM STDIN or psql's \copy.`)
}
