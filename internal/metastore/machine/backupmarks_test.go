package machine

import (
	"fmt"
	"slices"
	"testing"

	"skein/internal/metastore"
	"skein/sqlstate"
)

func (f *followed) expectMarks(ask []string, want ...metastore.BackupMark) {
	f.t.Helper()
	if got := f.step(metastore.MarkBackup{From: metastore.BackupMark{ID: "asking"}, Ask: ask}).FoundMarks(); !slices.Equal(got, want) {
		f.t.Fatalf("the marks are %v, and not %v", got, want)
	}
}

func TestMarksShowAResetAndARecovery(t *testing.T) {
	f, ask := newFollowed(t), []string{"a", "b"}
	if f.s.Snapshot().BackupBegun {
		t.Error("a backup has begun in a new cluster")
	}
	f.step(metastore.MarkBackup{From: metastore.BackupMark{ID: "a"}})
	f.disk.save(f.s)
	older := f.disk.restore(t)
	f.step(metastore.MarkBackup{From: metastore.BackupMark{ID: "a", Step: 1}})
	f.step(metastore.MarkBackup{From: metastore.BackupMark{ID: "a", Step: 1}}) // Its answer was lost.
	f.step(metastore.MarkBackup{From: metastore.BackupMark{ID: "b"}})
	f.expectMarks(ask, metastore.BackupMark{ID: "a", Step: 2}, metastore.BackupMark{ID: "b", Step: 1})

	f.s = older
	if !f.s.Snapshot().BackupBegun {
		t.Error("the marks were not stored")
	}
	f.expectMarks(ask, metastore.BackupMark{ID: "a", Step: 1})
	for _, from := range []metastore.BackupMark{{ID: "a", Step: 2}, {ID: "b", Step: 1}} {
		if err := f.run(metastore.MarkBackup{From: from}).Err(); sqlstate.CodeOf(err) != sqlstate.SerializationFailure {
			t.Errorf("going on from %v after a reset: %v", from, err)
		}
	}
	f.step(metastore.Recover{})
	f.expectMarks(ask)
}

func TestTheOldestMarksAreForgotten(t *testing.T) {
	f := newFollowed(t)
	for i := range metastore.MaxBackupMarks + 1 {
		markBackup(f.s, &metastore.MarkBackup{From: metastore.BackupMark{ID: fmt.Sprint(i)}})
	}
	f.disk.save(f.s)
	f.s = f.disk.restore(t)
	f.expectMarks([]string{"0", "1", "2"}, metastore.BackupMark{ID: "2", Step: 1}) // The question's own mark has displaced one more.
}
