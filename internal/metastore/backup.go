package metastore

// CmdRecordBackup takes a RecordBackup and answers a TableReply.
const CmdRecordBackup = "record_backup"

// RecordBackup records the time of a backup's snapshot. The meta group keeps the latest time.
type RecordBackup struct {
	RequestID string `json:"request_id"`
	UnixMS    int64  `json:"unix_ms"`
}

func (RecordBackup) Command() string { return CmdRecordBackup }
