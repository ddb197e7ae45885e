package storage

import "skein/storage/internal/command"

// InlinePrepare stages and prepares a small write in one log entry. See [command.InlinePrepare].
type InlinePrepare = command.InlinePrepare

// inlinePrepare is idempotent because each of its three steps is.
func (a *applier) inlinePrepare(c InlinePrepare) (command.Result, error) {
	if len(c.Segment) > 0 {
		res, err := a.stage(command.Stage{Txn: c.Txn, Parts: 1, Data: c.Segment, OnConflict: c.OnConflict})
		if err != nil || res.Err != nil {
			return res, err
		}
	}
	if len(c.Rows) > 0 {
		res, err := a.stageDelete(command.StageDelete{Txn: c.Txn, Snapshot: c.Snapshot, Rows: c.Rows})
		if err != nil || res.Err != nil {
			return res, err
		}
	}
	return a.prepare(c.Prepare)
}
