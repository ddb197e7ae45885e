package metastore

import "skein/catalog"

// ColumnsWithEnums returns columns with the snapshot's versions of the enum types that it has.
func (s *MetaSnapshot) ColumnsWithEnums(columns []catalog.Column) []catalog.Column {
	for _, e := range catalog.EnumsOf(columns) {
		if o := s.Object(catalog.ObjectID(e.Object)); o != nil {
			columns = catalog.ColumnsWithEnum(columns, o.EnumType())
		}
	}
	return columns
}

// CmdDefineObject creates or changes a function or a type: DefineObject -> TableReply.
// DropRelations drops them.
const CmdDefineObject = "define_object"

// DefineObject creates an object if its ID is 0. Otherwise it replaces everything but the ACL,
// provided that the Revision is still current. The owner in the request's ACL is the caller.
type DefineObject struct {
	RequestID string         `json:"request_id"`
	Object    catalog.Object `json:"object"`
	// Mirror is the session's catalog.MirrorSetting.
	Mirror string `json:"mirror,omitempty"`
	// Checked lists the tables whose rows satisfy a domain with a new Epoch. The transaction has their write locks.
	// It is a pointer because the released type is comparable.
	Checked *[]catalog.TableID `json:"checked,omitempty"`
}

func (DefineObject) Command() string { return CmdDefineObject }

// Object returns the function or type with an id, or nil.
func (s *MetaSnapshot) Object(id catalog.ObjectID) *catalog.Object {
	o, _ := objectList.Find(s.Objects, id)
	return o
}
