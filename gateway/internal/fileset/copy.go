package fileset

import (
	"context"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/reader"
	"skein/internal/files/source"
	"skein/sqlstate"
)

// headerMatch is the value of COPY's option HEADER that checks the names.
const headerMatch = "match"

// inspectForCopy is reader.Inspect with PostgreSQL's meaning of the option HEADER. listed
// says that the statement has a column list.
func inspectForCopy(ctx context.Context, files []source.File, o *options, listed bool) (*reader.Dataset, error) {
	if !slices.ContainsFunc(files, func(f source.File) bool { return f.Size() > 0 }) {
		return &reader.Dataset{Schema: arrow.NewSchema(nil, nil)}, nil
	}
	with := func(name, value string) (*reader.Dataset, error) {
		more := o.Options
		if err := more.Set(name, value); err != nil {
			return nil, err
		}
		return reader.Inspect(ctx, files, more)
	}
	var names []string
	for _, f := range o.Table.Fields() {
		names = append(names, f.Name)
	}
	header := strings.ToLower(o.value("header"))
	positional := slices.Contains([]string{"true", "t", "on", "yes", "1"}, header) && o.given["names"] == nil
	if positional && listed {
		return with("names", nameList(names))
	}
	data, err := reader.Inspect(ctx, files, o.Options)
	switch {
	case err == nil && header == headerMatch:
		if at := misplaced(data, names); at >= 0 || data.Schema.NumFields() < len(names) {
			return nil, sqlstate.New(sqlstate.BadCopyFormat, "%s: the header must have the columns %s, in this order", files[max(at, 0)].Name(), nameList(names))
		}
	case positional && sqlstate.CodeOf(err) == sqlstate.UndefinedColumn:
		// Columns are not matched by position if the header has one of the table's column names at another position.
		if known, err := with("ignore_unknown", "true"); err != nil || misplaced(known, names) < 0 {
			return with("names", nameList(names))
		}
	}
	return data, err
}

// misplaced returns the first file that has a column at another position than in names,
// or -1.
func misplaced(data *reader.Dataset, names []string) int {
	return slices.IndexFunc(data.Layouts, func(l *reader.Layout) bool {
		for i, from := range l.Columns {
			if from.Partition == nil && from.Field != slices.Index(names, data.Schema.Field(i).Name) {
				return true
			}
		}
		return false
	})
}
