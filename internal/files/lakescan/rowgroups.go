package lakescan

import (
	"context"
	"slices"

	"skein/sqlstate"
)

// selectGroups returns the row groups that a read needs.
func (f *File) selectGroups(file *parquetFile, o ReadOptions) ([]int, error) {
	groups := o.Parts
	if f.layout.Whole {
		if groups = upTo(len(file.starts) - 1); o.Keep != nil {
			keep := o.Keep(file.rowGroups())
			groups = slices.DeleteFunc(groups, func(g int) bool { return !keep[g] })
		}
	}
	if !within(groups, len(file.starts)-1) {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "the layout of %s does not match its row groups", f.file.URL)
	}
	if len(o.Tests) > 0 {
		all := file.rowGroups()
		groups = slices.DeleteFunc(slices.Clone(groups), func(g int) bool {
			return slices.ContainsFunc(o.Tests, func(t Test) bool { return !t.MayPass(all[g].Bounds[t.Column]) })
		})
	}
	return groups, nil
}

// Prefetch opens the file, reads the delete files, and downloads the first row groups that Read needs into the store's
// cache. Read reports any error again.
func (f *File) Prefetch(ctx context.Context, o ReadOptions) error {
	s := f.scanner
	if !within(o.Columns, min(s.Width, len(s.Fields))) || f.excluded(o.Tests) {
		return nil
	}
	if f.inMetadata(o.Columns) {
		return s.loadDeletes(ctx, f.layout)
	}
	file, err := f.open(ctx)
	if err != nil {
		return err
	}
	groups, err := f.selectGroups(file, o)
	if err != nil {
		return err
	}
	var stored []int
	for _, c := range o.Columns {
		if at := file.columns[c].at; at >= 0 {
			stored = append(stored, at)
		}
	}
	if err := file.Prefetch(ctx, groups, stored); err != nil || len(groups) == 0 {
		return err
	}
	return s.loadDeletes(ctx, f.layout)
}
