package metastore

import "skein/catalog"

// CmdEndHistory takes an EndHistory and answers a TableReply.
const CmdEndHistory = "end_history"

// EndHistory discards former definitions and retired tables, and drops internal tables. It ignores unknown ids.
type EndHistory struct {
	RequestID string `json:"request_id"`
	// Until has a timestamp for each table. Only history that had ended by then is discarded, so a delayed request does
	// not affect an undropped table.
	Until map[catalog.TableID]uint64 `json:"until,omitempty"`
}

func (EndHistory) Command() string { return CmdEndHistory }

// EndedHistory describes the history that a command has discarded before its retention ended.
type EndedHistory struct {
	Notices []string `json:"notices"`
}

// All returns the notices. The receiver may be nil.
func (e *EndedHistory) All() []string {
	if e == nil {
		return nil
	}
	return e.Notices
}
