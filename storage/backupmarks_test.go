package storage

import (
	"slices"
	"testing"

	"skein/catalog"
	"skein/internal/schema/roworigin"
	"skein/storage/internal/command"
	"skein/storage/internal/vectortest"
)

func TestTabletsKeepTheLatestMarksOfBackups(t *testing.T) {
	table, dir := vectortest.TableOf([]int{0}, catalog.BigInt), t.TempDir()
	s := openQuiet(t, dir, Options{})
	tab := numberedTablet(t, s, table, 1)
	var marks []roworigin.Mark
	for i := range uint64(roworigin.MaxMarks + 2) {
		marks = append(marks, roworigin.Mark{Tablet: catalog.TabletID(2 - i%2), Time: i})
	}
	apply(t, tab, AddMarks{Marks: marks[100:]}, AddMarks{Marks: marks[:200]}, Seal{Job: 1, Number: 1, Timestamp: 5})
	if result := apply(t, tab, AddMarks{Marks: []roworigin.Mark{{Tablet: 1, Time: 1000}}})[0]; result.Outcome != command.Sealed {
		t.Errorf("a sealed tablet answers %s", result.Outcome)
	}
	if got := tab.BackupMarks(); !slices.Equal(got, marks[2:]) {
		t.Errorf("the marks are %v", got)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if got := numberedTablet(t, openQuiet(t, dir, Options{}), table, 1).BackupMarks(); !slices.Equal(got, marks[2:]) {
		t.Errorf("after a restart, the marks are %v", got)
	}
}
