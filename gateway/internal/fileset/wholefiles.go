package fileset

import (
	"context"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/reader"
	"skein/internal/files/store"
	"skein/planner"
	"skein/sql/bind"
	"skein/sqlstate"
)

// wholeFiles answers a request with one row for each file. The listing is all that it needs, so nothing is cached.
func (r *Resolver) wholeFiles(ctx context.Context, request bind.FileRequest) (*planner.FileSet, *arrow.Schema, error) {
	format, options := reader.Format(request.Format), reader.Options{Syntax: reader.Arguments}
	for _, option := range request.Options {
		if option.Name != "max_row_size" || len(option.Values) != 1 || format == reader.Names {
			return nil, nil, sqlstate.New(sqlstate.InvalidParameter, "%s has no option %q", request.Function, option.Name).
				WithHint("The only option is max_row_size, of read_text and read_blob.")
		}
		if err := options.Set(option.Name, option.Values[0]); err != nil {
			return nil, nil, err
		}
	}
	seen := r.storeOf(ctx)
	var entries []store.Entry
	for _, path := range request.Paths {
		found, err := seen.List(ctx, path, reader.IsData)
		if noMatch := sqlstate.CodeOf(err) == sqlstate.UndefinedFile; err != nil && !(noMatch && format == reader.Names) {
			return nil, nil, err
		}
		entries = append(entries, found...)
	}
	show := asWritten(seen, request.Paths)
	files := make([]reader.WholeFile, len(entries))
	for i, e := range entries {
		files[i] = reader.WholeFile{Name: show(e.URL), Size: e.Size, Modified: time.UnixMilli(e.Modified)}
	}
	if err := r.shareVersions(ctx, entries); err != nil {
		return nil, nil, err
	}
	data := reader.WholeFiles(files, format, options)
	set, _, err := newFileSet(describe(request), entries, data)
	return set, data.Schema, err
}
