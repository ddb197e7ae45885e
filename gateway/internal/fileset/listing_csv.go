package fileset

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/files/reader"
	"skein/sql/bind"
	"skein/sqlstate"
)

// sniffedColumn is an element of the column Columns.
type sniffedColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

var sniffedColumns = arrow.ListOf(arrow.StructOf(
	arrow.Field{Name: "name", Type: catalog.Text, Nullable: true}, arrow.Field{Name: "type", Type: catalog.Text, Nullable: true}))

// sniff reports what read_csv detects in one file.
func (r *Resolver) sniff(ctx context.Context, request bind.FileRequest) (*listing, error) {
	request.Format = string(reader.CSV)
	set, schema, err := r.Files(ctx, nil, request)
	if err != nil {
		return nil, err
	}
	if len(set.Files) != 1 {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "sniff_csv takes one file, not %d", len(set.Files))
	}
	var layout reader.Layout
	if err := json.Unmarshal(set.Files[0].Layout, &layout); err != nil {
		return nil, sqlstate.New(sqlstate.InternalError, "decoding the layout of %s: %w", set.Files[0].URL, err)
	}
	var columns []sniffedColumn
	for i, f := range schema.Fields() {
		if layout.Columns[i].Field >= 0 {
			columns = append(columns, sniffedColumn{f.Name, bind.DuckDBTypeName(f.Type)})
		}
	}
	encoded, _ := json.Marshal(columns) // Strings always encode.
	d, shape := layout.Dialect, layout.Shape
	shown := func(text string) string { return cmp.Or(text, "(empty)") }
	l := newListing(request.Function, "Delimiter Quote Escape Comment SkipRows:bigint HasHeader:boolean Columns Prompt")
	l.columns[len(l.columns)-2].Type = sniffedColumns
	return l, l.add(d.Delimiter, shown(character(d.Quote)), shown(character(cmp.Or(d.Escape, d.Quote))), shown(d.Comment), int64(shape.SkipLines), shape.Header,
		string(encoded), readingCall(request.Paths[0], &layout, columns))
}

// character returns "" for 0.
func character(c byte) string { return strings.TrimPrefix(string(rune(c)), "\x00") }

// readingCall returns a query that names the detected options.
func readingCall(path string, layout *reader.Layout, columns []sniffedColumn) string {
	q, d := sqllex.QuoteString, layout.Dialect
	options := fmt.Sprintf("delim=%s, quote=%s, skip=%d, header=%t", q(d.Delimiter), q(character(d.Quote)), layout.Shape.SkipLines, layout.Shape.Header)
	if d.Escape != 0 {
		options += ", escape=" + q(character(d.Escape))
	}
	if d.Comment != "" {
		options += ", comment=" + q(d.Comment)
	}
	types := make([]string, len(columns))
	for i, c := range columns {
		types[i] = q(c.Name) + ": " + q(c.Type)
	}
	return fmt.Sprintf("FROM read_csv(%s, %s, columns={%s});", q(path), options, strings.Join(types, ", "))
}
