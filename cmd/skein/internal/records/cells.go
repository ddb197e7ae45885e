package records

import (
	"encoding/hex"
	"slices"
	"strconv"

	"skein/cmd/skein/internal/records/connect"
	"skein/internal/files/textrows"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

var nullCell = textrows.NewCell(textrows.Null, 0, 0)

// cellWriter appends the texts of values to a block, and returns their cells.
type cellWriter struct {
	textrows.Block
	reshaper, rewriter connect.Rewriter
}

// end returns the cell of the text by which data extends the block's.
func (w *cellWriter) end(kind textrows.Kind, data []byte) textrows.Cell {
	start := len(w.Data)
	w.Data = data
	return textrows.NewCell(kind, start, len(data))
}

func (w *cellWriter) integer(n int64) textrows.Cell {
	return w.end(textrows.Bare, strconv.AppendInt(w.Data, n, 10))
}

func (w *cellWriter) time(r *Record) textrows.Cell {
	if !r.hasTime() {
		return nullCell
	}
	return w.end(textrows.Quoted, connect.AppendMillis(w.Data, r.Time.UnixMilli()))
}

func (w *cellWriter) bytes(p []byte) (textrows.Cell, error) {
	switch {
	case p == nil:
		return nullCell, nil
	case len(p) > maxMessageBytes:
		return nullCell, errTooLarge
	}
	return w.end(textrows.Quoted, hex.AppendEncode(append(w.Data, `\x`...), p)), nil
}

func (w *cellWriter) value(c *column, d document) (_ textrows.Cell, err error) {
	whole, reshaped := c.origin == fromValue, c.observe(d)
	if !d.Exists() || d.Raw()[0] == 'n' && !whole {
		return nullCell, nil
	}
	if reshaped != nil {
		d.Value, err = w.reshaper.Rewrite(d.Value, reshaped)
		if err != nil {
			return nullCell, err
		}
	}
	if typ := c.encodingOf(d); typ != nil && (reshaped == nil || typ != d.typ) { // Reshaping includes the type's own encoding.
		d.Value, err = w.rewriter.Rewrite(d.Value, typ)
		if err != nil {
			return nullCell, err
		}
	}
	text, kind := d.Raw(), textrows.Bare
	switch declaredJSON := (c.isJSON || c.note.JSON) && d.typ != nil && coltype.IsJSON(d.typ.SQL); {
	case len(w.Data)+len(text) > blockBytes+3*maxMessageBytes: // Rewriting can make a row much longer.
		return nullCell, errTooLarge
	case whole, declaredJSON:
		kind = textrows.Document
	case text[0] == '"':
		kind = textrows.Quoted
		text, err = d.Text()
	case text[0] == '{', text[0] == '[':
		kind = textrows.Document
	case c.isInteger:
		text = asInteger(text)
	}
	return w.end(kind, append(w.Data, text...)), err
}

// asInteger respells a whole number such as 12.0 or 1.2E7, and returns any other text as it is.
func asInteger(text []byte) []byte {
	const maxDigits = 19
	if !slices.ContainsFunc(text, func(c byte) bool { return c == '.' || c > '9' }) {
		return text
	}
	x, err := numeric.Parse(text)
	if x = x.Trim(); err != nil || x.Scale() > 0 || x.Digits() > maxDigits {
		return text
	}
	return x.AppendText(nil)
}
