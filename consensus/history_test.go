package consensus

import (
	"maps"
	"slices"
	"testing"
	"time"

	"skein/catalog"
)

func TestShortestRetentionEndsFirstForSpace(t *testing.T) {
	const month = 720 * time.Hour
	all := []historyItem{{1, month, 10, 100}, {2, time.Hour, 30, 100}, {3, time.Hour, 20, 100}}
	for _, c := range []struct {
		wanted uint64
		rows   []map[time.Duration]uint64
		want   []catalog.TableID
	}{
		{100, nil, []catalog.TableID{3}},
		{200, nil, []catalog.TableID{2, 3}},
		{250, nil, []catalog.TableID{1, 2, 3}},
		{250, []map[time.Duration]uint64{{time.Hour: 50}, {}}, []catalog.TableID{2, 3}}, // The space of the rows is about to be freed.
		{250, []map[time.Duration]uint64{{time.Hour: 40, 2 * month: 900}}, []catalog.TableID{1, 2, 3}},
		{50, []map[time.Duration]uint64{{time.Minute: 50}}, nil},
	} {
		if until, _ := firstToEnd(all, c.rows, c.wanted); !slices.Equal(slices.Sorted(maps.Keys(until)), c.want) {
			t.Errorf("for %d bytes beside the rows %v, %v end, want %v", c.wanted, c.rows, until, c.want)
		}
	}
}

func TestUnarchivedTablesEndLast(t *testing.T) {
	all := []historyItem{{1, time.Hour, 10, 1 << 20}, {2, time.Hour, 11, 1 << 20}, {3, time.Hour, 12, 235}}
	if spare, needed := splitByArchive(all, 10); !slices.Equal(spare, all[:1]) || !slices.Equal(needed, all[1:2]) {
		t.Errorf("%v are spare, and %v end when writes are in danger", spare, needed)
	}
	if spare, _ := splitByArchive(all, 0); !slices.Equal(spare, all) {
		t.Errorf("without an archive, %v are spare", spare)
	}
}
