package metastore

import "skein/catalog"

// CmdCreateView creates or replaces a view: CreateView -> TableReply.
const CmdCreateView = "create_view"

// CreateView asks for a view that is not materialized. Views and tables share their
// ids and their name space.
type CreateView struct {
	RequestID string         `json:"request_id"`
	View      *catalog.Table `json:"view"`
	// Replace redefines a view of that name, which keeps its id, its comments and its ACL.
	Replace bool `json:"replace,omitempty"`
	// Retype lets an unchanged query change the digits of its decimals, even if other views
	// read it. Entries of earlier releases lack it.
	Retype bool `json:"retype,omitempty"`
	// Reshapes, unless empty, is the query of the view that is replaced, whose columns may then change in any way. Its readers,
	// comments and grants follow the columns by name. It needs the gate compat.NewerForms.
	Reshapes string `json:"reshapes,omitempty"`
}

func (CreateView) Command() string { return CmdCreateView }

// ViewNamed returns a view that is not materialized.
func (s *MetaSnapshot) ViewNamed(schema, name string) (*catalog.Table, bool) {
	return relationList.first(s.Views, s.by.views, nameTerm(byName, schema, name), func(v *catalog.Table) bool { return answersTo(s, v, schema, name) })
}

// Relation returns the table or view with an id, or nil. A state table is no relation.
func (s *MetaSnapshot) Relation(id catalog.TableID) *catalog.Table {
	if v, ok := relationList.find(s.Views, s.by.views, id); ok {
		return v
	}
	if t, ok := s.Table(id); ok && t.StateOf == 0 {
		return t
	}
	return nil
}
