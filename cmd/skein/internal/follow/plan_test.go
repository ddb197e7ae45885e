package follow

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"skein/catalog"
	"skein/cmd/skein/internal/replay"
	"skein/internal/metastore"
	"skein/internal/proto/archiveproto"
	"skein/internal/types/coltype"
)

func table(id catalog.TableID, name string, columns ...int) *catalog.Table {
	t := &catalog.Table{ID: id, Schema: catalog.DefaultSchema, Name: name}
	for _, c := range columns {
		t.Columns = append(t.Columns, catalog.Column{ID: c, Name: fmt.Sprint(name, c), Type: catalog.BigInt})
	}
	return t
}

func enumTable(labels ...string) *catalog.Table {
	var values []coltype.EnumValue
	for i, label := range labels {
		values = append(values, coltype.EnumValue{Key: fmt.Sprint(i, " x"), Label: label})
	}
	t := table(2, "e", 1)
	t.Columns[0].Type = coltype.NewEnum(9, catalog.DefaultSchema, "mood", values)
	return t
}

func view(unpopulated bool) *catalog.Table {
	t := table(3, "v", 1)
	t.View = &catalog.View{Materialized: true, Unpopulated: unpopulated}
	return t
}

func defined(at int64, t *catalog.Table) (v archiveproto.Version) {
	v.At, v.Tables.Changed = at, []*catalog.Table{t}
	return v
}

func dropped(at int64, id catalog.TableID) (v archiveproto.Version) {
	v.At, v.Tables.Dropped = at, []catalog.TableID{id}
	return v
}

func initialCatalog() *metastore.MetaSnapshot {
	return &metastore.MetaSnapshot{Tables: []*catalog.Table{table(1, "a", 1, 2), enumTable("sad")}}
}

func described(r read) string {
	text := fmt.Sprintf("%s%v changes %d-%d", r.table.Name, replay.ColumnIDs(r.table), r.after, r.upTo)
	if r.reason != "" {
		text = fmt.Sprintf("%s%v copy %d", r.table.Name, replay.ColumnIDs(r.table), r.upTo)
	}
	if r.until != 0 {
		text += fmt.Sprint(" until ", r.until)
	}
	return text
}

func expect[T any](t *testing.T, got []T, want ...T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("-want +got:\n%s", diff)
	}
}

type (
	versions = []archiveproto.Version
	ids      = []catalog.TableID
)

func TestPlan(t *testing.T) {
	for name, c := range map[string]struct {
		versions     versions
		written      ids
		lost, behind bool // lost says that table 1 has an open loss
		want         []string
	}{
		"idle":                   {},
		"written":                {written: ids{1}, want: []string{"a[1 2] changes 10-20"}},
		"written but excluded":   {written: ids{7}},
		"renamed":                {versions: versions{defined(15, table(1, "b", 1, 2))}, written: ids{1}, want: []string{"b[1 2] changes 10-20"}},
		"altered without writes": {versions: versions{defined(15, table(1, "a", 1))}},
		"columns added and dropped": {
			versions: versions{defined(11, table(1, "a", 1, 2, 3)), defined(15, table(1, "a", 1, 3)), defined(20, table(1, "a", 3))}, written: ids{1},
			want: []string{"a[1 2 3] changes 10-14", "a[1 3] changes 14-19", "a[3] changes 19-20"},
		},
		"created without writes": {versions: versions{defined(15, table(3, "c", 1))}, want: []string{"c[1] copy 15"}},
		"created at the end":     {versions: versions{defined(20, table(3, "c", 1))}, written: ids{3}, want: []string{"c[1] copy 20"}},
		"dropped at the start":   {versions: versions{dropped(11, 1)}, written: ids{1}},
		"dropped, undropped and dropped": {
			versions: versions{dropped(13, 1), defined(15, table(1, "a", 1, 2)), dropped(18, 1)}, written: ids{1},
			want: []string{"a[1 2] changes 10-12 until 13", "a[1 2] copy 15 until 18", "a[1 2] changes 15-17 until 18"},
		},
		"label added": {versions: versions{defined(15, enumTable("sad", "ok"))}, written: ids{2}, want: []string{"e[1] changes 10-20"}},
		"added label renamed": {
			versions: versions{defined(12, enumTable("sad", "ok")), defined(15, enumTable("sad", "fine"))}, written: ids{2},
			want: []string{"e[1] changes 10-14 until 15", "e[1] copy 15", "e[1] changes 15-20"},
		},
		"view populated":    {versions: versions{defined(12, view(true)), defined(15, view(false))}, want: []string{"v[1] copy 15"}},
		"lost":              {lost: true, written: ids{1, 2}, want: []string{"a[1 2] copy 20", "e[1] changes 10-20", "gap 5-20"}},
		"lost while behind": {lost: true, behind: true, written: ids{1, 2}, want: []string{"e[1] changes 10-20"}},
		"lost and altered":  {lost: true, versions: versions{defined(20, table(1, "a", 2))}, written: ids{1}, want: []string{"a[2] copy 20", "gap 5-20"}},
		"lost and dropped":  {lost: true, versions: versions{dropped(15, 1)}, written: ids{1}, want: []string{"gap 5-15"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := interval{after: 10, upTo: 20, catalog: initialCatalog(), versions: c.versions, written: c.written, current: !c.behind}
			open := map[catalog.TableID]loss{}
			if c.lost {
				open[1] = loss{table: in.catalog.Tables[0], after: 5}
			}
			var got []string
			reads, ended := plan(in, open)
			for _, r := range reads {
				got = append(got, described(r))
			}
			for _, l := range ended {
				got = append(got, fmt.Sprintf("gap %d-%d", l.after, l.before))
			}
			expect(t, got, c.want...)
		})
	}
}
