package metastore

import "skein/internal/privilege"

// CmdChangeAccess changes privileges, memberships or owners: ChangeAccess -> TableReply.
const CmdChangeAccess = "change_access"

// ChangeAccess applies a change atomically, if Actor is allowed to make it.
type ChangeAccess struct {
	RequestID string           `json:"request_id"`
	Actor     string           `json:"actor,omitempty"`
	Change    privilege.Change `json:"change"`
}

func (ChangeAccess) Command() string { return CmdChangeAccess }
