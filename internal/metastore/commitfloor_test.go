package metastore

import (
	"testing"

	"skein/catalog"
)

func TestCommitFloor(t *testing.T) {
	mood := catalog.Object{ID: 9, Revision: 1, Enum: &catalog.Enum{}}
	before := &MetaSnapshot{Version: 1, Timestamp: 10, Objects: []*catalog.Object{new(mood)}}
	mood.Revision++
	ahead := &MetaSnapshot{Version: 2, Timestamp: 30, Objects: []*catalog.Object{&mood}, Tables: []*catalog.Table{
		{ID: 1, Version: 1}, {ID: 2, Version: 2}, {ID: 3, Version: 1, Columns: []catalog.Column{{Type: mood.EnumType()}}},
	}}
	var floor CommitFloor
	for _, c := range []struct {
		name      string
		meta      *MetaSnapshot
		table     catalog.TableID
		now, want uint64
	}{
		{"the first write", ahead, 1, 20, 30},
		{"a past version", before, 1, 20, 0},
		{"an unchanged table", ahead, 1, 20, 0},
		{"an altered table", ahead, 2, 20, 30},
		{"an altered type", ahead, 3, 20, 30},
		{"a later write", ahead, 2, 31, 0},
	} {
		if got := floor.For(c.meta, c.table, func() uint64 { return c.now }); got != c.want {
			t.Errorf("%s: the floor is %d, want %d", c.name, got, c.want)
		}
	}
}
