package metastore

import (
	"regexp"
	"slices"

	"skein/sqlstate"
)

// CmdRecordBackup takes a RecordBackup and answers a TableReply.
const CmdRecordBackup = "record_backup"

// RecordBackup records the time of a backup's snapshot. The meta group keeps the latest time.
type RecordBackup struct {
	RequestID string `json:"request_id"`
	UnixMS    int64  `json:"unix_ms"`
}

func (RecordBackup) Command() string { return CmdRecordBackup }

// CmdMarkBackup takes a MarkBackup and answers a TableReply with Marks.
const CmdMarkBackup = "mark_backup"

// MaxBackupMarks is how many marks the meta group keeps. It forgets the oldest first.
const MaxBackupMarks = 4096

// BackupMark is a point in the progress of one backup.
//
// A backup takes rows with known ids for unchanged. That is wrong in a cluster that has gone back to an older copy of its
// disks, because it gives those ids to other rows. A backup therefore advances its mark in the meta group after it has seen
// some ids. If a later backup still finds that step there, the cluster has not gone back to before it.
type BackupMark struct {
	ID   string `json:"id"`
	Step int64  `json:"step"`
}

// MarkBackup advances a mark to the step after From, and looks up others. It fails if the cluster lacks From, unless
// that has step 0. It needs the gate compat.RowOrigins.
type MarkBackup struct {
	RequestID string     `json:"request_id"`
	From      BackupMark `json:"from"`
	Ask       []string   `json:"ask,omitempty"`
}

func (MarkBackup) Command() string { return CmdMarkBackup }

var backupMarkID = regexp.MustCompile(`^[\w.-]{1,64}$`)

// Check bounds what the command puts into the log.
func (r MarkBackup) Check() error {
	invalid := func(id string) bool { return !backupMarkID.MatchString(id) }
	if invalid(r.From.ID) || r.From.Step < 0 || len(r.Ask) > MaxBackupMarks || slices.ContainsFunc(r.Ask, invalid) {
		return sqlstate.New(sqlstate.InvalidParameter, "marking a backup takes its id, a step from 0, and up to %d other ids; an id has 1 to 64 letters or digits",
			MaxBackupMarks)
	}
	return nil
}
