package metastore

import "skein/catalog"

// CmdDropRelations drops tables, views, functions and types: DropRelations -> TableReply.
const CmdDropRelations = "drop_relations"

// DropRelations drops all of the relations and objects, or none.
type DropRelations struct {
	RequestID string             `json:"request_id"`
	IDs       []catalog.TableID  `json:"ids"`
	Objects   []catalog.ObjectID `json:"objects,omitempty"`
	IfExists  bool               `json:"if_exists,omitempty"`
	// Cascade also drops the views, functions and foreign keys that depend on them.
	Cascade bool `json:"cascade,omitempty"`
	// Mirror is the session's catalog.MirrorSetting.
	Mirror string `json:"mirror,omitempty"`
}

func (DropRelations) Command() string { return CmdDropRelations }
