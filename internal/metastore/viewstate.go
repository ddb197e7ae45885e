package metastore

import (
	"slices"

	"skein/catalog"
)

// CmdEnsureState takes an EnsureState, and answers a TableReply. It needs the gate compat.MaintainedViews.
const CmdEnsureState = "ensure_state"

// EnsureState asks for the state table of a maintained view. A state table with other columns is replaced by an empty one.
//
// A state table is hidden and never published. The meta group gives it the replica count of its view, and removes it when
// the view is dropped, replaced or no longer maintained.
type EnsureState struct {
	RequestID string           `json:"request_id"`
	View      catalog.TableID  `json:"view"`
	Columns   []catalog.Column `json:"columns"`
	// Indexes refer to the columns by their positions, from 1.
	Indexes []catalog.Index `json:"indexes,omitempty"`
}

func (EnsureState) Command() string { return CmdEnsureState }

// SatisfiedBy reports whether a state table, which may be nil, has the requested columns.
func (r EnsureState) SatisfiedBy(state *catalog.Table) bool {
	return state != nil && slices.EqualFunc(state.Columns, r.Columns, func(a, b catalog.Column) bool {
		return a.Name == b.Name && a.Nullable == b.Nullable && catalog.TypeDefinition(a.Type) == catalog.TypeDefinition(b.Type)
	})
}

// StateTable returns the state table of a view, or nil.
func StateTable(s *MetaSnapshot, view catalog.TableID) *catalog.Table {
	h, _ := hiddenList.first(s.Hidden, s.by.hidden, idTerm(byOwner, view), func(h HiddenTable) bool { return view != 0 && h.Table.StateOf == view })
	return h.Table
}

// StateTables returns all state tables, by id.
func StateTables(s *MetaSnapshot) (tables []*catalog.Table) {
	for _, h := range s.Hidden {
		if h.Table.StateOf != 0 {
			tables = append(tables, h.Table)
		}
	}
	return tables
}
