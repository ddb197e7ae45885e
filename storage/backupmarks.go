package storage

import (
	"cmp"
	"slices"

	"skein/internal/schema/roworigin"
	"skein/storage/internal/command"
	"skein/storage/internal/manifest"
)

// AddMarks is the command that stores marks of backups. See [command.AddMarks].
type AddMarks = command.AddMarks

// BackupMarks returns the tablet's marks, the oldest first. Do not modify them.
func (t *Tablet) BackupMarks() []roworigin.Mark { return t.views.current().backupMarks }

func (a *applier) addMarks(c command.AddMarks) (command.Result, error) {
	rs := a.replicated
	if rs.counters.sealed != 0 {
		return command.Result{Outcome: command.Sealed}, nil
	}
	marks := slices.Concat(rs.backupMarks, c.Marks)
	slices.SortFunc(marks, func(a, b roworigin.Mark) int {
		return cmp.Or(cmp.Compare(a.Time, b.Time), cmp.Compare(a.Tablet, b.Tablet))
	})
	marks = slices.Compact(marks)
	rs.backupMarks = marks[max(0, len(marks)-roworigin.MaxMarks):]
	record := manifest.AppendChecksum(command.AppendMarks([]byte{manifest.VersionHistory}, rs.backupMarks))
	return command.Result{Outcome: command.Committed}, a.set([]byte{keyBackupMarks}, record)
}

func (rs *replicatedState) loadBackupMarks(_, value []byte) error {
	r, _, err := manifest.OpenRecord(value, "marks of backups")
	if err != nil {
		return err
	}
	rs.backupMarks = command.ReadMarks(r)
	return r.Done()
}
