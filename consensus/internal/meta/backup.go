package meta

// CmdRecordBackup notes a finished backup: RecordBackup -> TableReply.
const CmdRecordBackup = "record_backup"

func init() {
	register(CmdRecordBackup, remote, func(s *State, r *RecordBackup) response {
		s.counters.Version++
		s.counters.LastBackup = max(s.counters.LastBackup, r.UnixMS)
		return s.accepted(nil)
	})
}

// RecordBackup notes the time of the snapshot that a backup holds. The latest one is kept.
type RecordBackup struct {
	RequestID string `json:"request_id"`
	UnixMS    int64  `json:"unix_ms"`
}
