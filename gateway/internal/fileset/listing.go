package fileset

import (
	"context"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/files/reader"
	"skein/internal/files/store"
	"skein/sql/bind"
	"skein/sqlstate"
)

// maxListedValues bounds the result of ListFiles, which becomes a part of the plan.
const maxListedValues = 1_000_000

// listing collects the rows of a table function that describes files.
type listing struct {
	function string
	columns  []catalog.Column
	rows     [][]any
}

var listingTypes = map[string]arrow.DataType{"": catalog.Text, "bigint": catalog.BigInt, "bytea": catalog.Bytea, "boolean": catalog.Boolean}

// newListing takes the columns as words such as size:bigint. A column without a type is text.
func newListing(function, columns string) *listing {
	l := &listing{function: function}
	for _, column := range strings.Fields(columns) {
		name, kind, _ := strings.Cut(column, ":")
		l.columns = append(l.columns, catalog.Column{Name: name, Type: listingTypes[kind], Nullable: true})
	}
	return l
}

func (l *listing) add(values ...any) error {
	if (len(l.rows)+1)*len(l.columns) > maxListedValues {
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s would return more than %d rows", l.function, len(l.rows)).WithHint("Name fewer files.")
	}
	for i, value := range values {
		if text, ok := value.(string); ok {
			values[i] = strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\x00", "\uFFFD")
		}
	}
	l.rows = append(l.rows, values)
	return nil
}

// ListFiles returns the result of sniff_csv or of one of the functions on Parquet's metadata.
func (r *Resolver) ListFiles(ctx context.Context, request bind.FileRequest) ([]catalog.Column, [][]any, error) {
	list := r.listParquet
	if request.Function == "sniff_csv" {
		list = r.sniff
	}
	l, err := list(ctx, request)
	if err != nil {
		return nil, nil, err
	}
	return l.columns, l.rows, nil
}

// eachDataFile calls visit for the files that some paths name, each with its name relative to what the user wrote.
func (r *Resolver) eachDataFile(ctx context.Context, paths []string, visit func(e store.Entry, name string) error) error {
	files := r.storeOf(ctx)
	written := asWritten(files, paths)
	for _, path := range paths {
		entries, err := files.List(ctx, path, reader.IsData)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if err := visit(e, written(e.URL)); err != nil {
				return err
			}
		}
	}
	return nil
}
