package metastore

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
)

// MetaSnapshot describes the cluster as of one metadata version. It is shared:
// do not modify it.
type MetaSnapshot struct {
	Version uint64 `json:"version"`
	// Timestamp is the commit timestamp of Version. It is 0 if an earlier release made that version.
	Timestamp uint64           `json:"timestamp,omitempty"`
	Tables    []*catalog.Table `json:"tables"`           // visible ones, by id
	Hidden    []HiddenTable    `json:"hidden,omitempty"` // by id
	Nodes     []NodeInfo       `json:"nodes"`            // by id
	// Internal are the tables of the query history, by id. No name in SQL leads to them.
	Internal []*catalog.Table `json:"internal,omitempty"`
	// TotalsReset is when the totals of statements were last reset, in microseconds of Unix time,
	// or 0. Each reset raises it.
	TotalsReset int64 `json:"totals_reset,omitempty"`
	// Retired are the tables that are kept for their history, by id.
	Retired []RetiredTable `json:"retired,omitempty"`
	// OmittedTables and OmittedRetired have the ids that Abridge has taken out of Tables and Retired.
	OmittedTables  []catalog.TableID `json:"omitted_tables,omitempty"`
	OmittedRetired []catalog.TableID `json:"omitted_retired,omitempty"`
	// Histories has the history of visible and retired tables. Most have no entry.
	Histories map[catalog.TableID]*catalog.History `json:"histories,omitempty"`
	// HistoryBegan is the first commit timestamp of a release that keeps history.
	HistoryBegan uint64 `json:"history_began,omitempty"`
	// NamesKnownFrom is the end of the last discarded definition. Before then, a name that appears in no history may
	// still have belonged to a table.
	NamesKnownFrom uint64 `json:"names_known_from,omitempty"`
	// Views are those that are not materialized, by id. The others are among Tables.
	Views []*catalog.Table `json:"views,omitempty"`
	// Comments has the comments on schemas by name, and that on the database under "".
	Comments map[string]string `json:"comments,omitempty"`
	// Sequences are ordered by id.
	Sequences []*SequenceState `json:"sequences,omitempty"`
	// Objects are the functions and types, by id.
	Objects []*catalog.Object `json:"objects,omitempty"`
	// ClusterID distinguishes clusters with the same name. It is "" in clusters of early releases.
	ClusterID string `json:"cluster_id,omitempty"`
	// Compatibility is the cluster's version. Check it before writing a gated format or message.
	Compatibility compat.Cluster `json:"compatibility,omitzero"`
	// SetSize is the number of workers to which the cluster was last scaled, or 0.
	SetSize int `json:"set_size,omitempty"`
	// Gateways are ordered by address, and may include expired ones. They change without a new version.
	Gateways []GatewayInfo `json:"gateways,omitempty"`
	// Settings are those that were set; see MetaSnapshot.Setting.
	Settings map[string]string `json:"settings,omitempty"`
	Tokens   []JoinToken       `json:"tokens,omitempty"`
	// Seen has the last heartbeat of each node. It changes without a new version.
	Seen map[catalog.NodeID]Heartbeat `json:"seen,omitempty"`
	// Keys sign and check envelopes; the last one signs.
	Keys []catalog.SigningKey `json:"keys,omitempty"`
	// Repairs are the replicas that are being replaced, by tablet.
	Repairs []Repair `json:"repairs,omitempty"`
	// Jobs are the running jobs and the newest finished ones, by id.
	Jobs []Job `json:"jobs,omitempty"`
	// Schemas are those besides catalog.DefaultSchema, by name.
	Schemas []Schema `json:"schemas,omitempty"`
	// Moves are the replicas that are on their way to another node, by tablet.
	Moves []Move `json:"moves,omitempty"`
	// Reports has each node's last report of the tablets that it leads. It changes without a new version, and only
	// workers have it.
	Reports map[catalog.NodeID][]TabletReport `json:"-"`
	// Space is the state of each node's volume. It changes without a new version, and only workers have it. Gateways
	// find it in the workers' status.
	Space map[catalog.NodeID]NodeSpace `json:"-"`
	// CommitRecords await their release, and Dropped their hand-over. Both are ordered by id. They change without a new
	// version, and only workers have them.
	CommitRecords []CommitRecord  `json:"-"`
	Dropped       []*DroppedTable `json:"-"`
	// Users are the users and the roles that cannot log in, by name.
	Users []User `json:"users,omitempty"`
	// LastBackupUnixMS is 0 until a backup is recorded.
	LastBackupUnixMS int64 `json:"last_backup_unix_ms,omitempty"`
	// Policy is nil until it is first changed. See AccessOf.
	Policy *privilege.Policy `json:"policy,omitempty"`
	// Joins has the times of the memberships that may be newer than a retired table. See PastColumns.
	Joins []access.Join `json:"joins,omitempty"`

	leases []GatewayLease
	// tablesSettled and retiredSettled have a version for each of Tables and Retired. See AppendTable.
	tablesSettled, retiredSettled []uint64
	// Successors are the tablets that were split or merged, by id.
	Successors []Successor `json:"successors,omitempty"`
}

// HiddenTable is a table that was created hidden and not published yet.
type HiddenTable struct {
	Table         *catalog.Table `json:"table"`
	CreatedUnixMS int64          `json:"created_unix_ms"`
}

// Table returns a visible, hidden or internal table by id.
func (s *MetaSnapshot) Table(id catalog.TableID) (*catalog.Table, bool) {
	list := s.Tables
	if IsInternal(id) {
		list = s.Internal
	}
	for _, t := range list {
		if t.ID == id {
			return t, true
		}
	}
	for _, h := range s.Hidden {
		if h.Table.ID == id {
			return h.Table, true
		}
	}
	return nil, false
}

// TableNamed returns a visible table.
func (s *MetaSnapshot) TableNamed(schema, name string) (*catalog.Table, bool) {
	for _, t := range s.Tables {
		if t.Schema == schema && t.Name == name {
			return t, true
		}
	}
	return nil, false
}

// AppendTable adds a visible table to a snapshot that is not shared yet. settled is a metadata version since which the
// table has not changed.
func AppendTable(s *MetaSnapshot, t *catalog.Table, settled uint64) {
	s.Tables, s.tablesSettled = append(s.Tables, t), append(s.tablesSettled, settled)
}

// AppendRetired is AppendTable for a retired table.
func AppendRetired(s *MetaSnapshot, r RetiredTable, settled uint64) {
	s.Retired, s.retiredSettled = append(s.Retired, r), append(s.retiredSettled, settled)
}

// Abridge returns the snapshot without the visible and retired tables that have not changed since a version.
// Encoding them again and again would slow down every change of the metadata.
func (s *MetaSnapshot) Abridge(known uint64) *MetaSnapshot {
	if known == 0 {
		return s
	}
	short := *s
	short.Tables, short.Retired, short.tablesSettled, short.retiredSettled = []*catalog.Table{}, nil, nil, nil
	for i, t := range s.Tables {
		if i < len(s.tablesSettled) && s.tablesSettled[i] <= known {
			short.OmittedTables = append(short.OmittedTables, t.ID)
		} else {
			short.Tables = append(short.Tables, t)
		}
	}
	for i, r := range s.Retired {
		if i < len(s.retiredSettled) && s.retiredSettled[i] <= known {
			short.OmittedRetired = append(short.OmittedRetired, r.Table.ID)
		} else {
			short.Retired = append(short.Retired, r)
		}
	}
	return &short
}

// Complete reverses Abridge in a snapshot that is not shared yet. It reports false if known lacks
// an omitted table, as it may if it is newer.
func (s *MetaSnapshot) Complete(known *MetaSnapshot) bool {
	for _, id := range s.OmittedTables {
		at, ok := slices.BinarySearchFunc(known.Tables, id, func(t *catalog.Table, id catalog.TableID) int { return cmp.Compare(t.ID, id) })
		if !ok || known.ClusterID != s.ClusterID {
			return false
		}
		s.Tables = append(s.Tables, known.Tables[at])
	}
	slices.SortFunc(s.Tables, func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
	for _, id := range s.OmittedRetired {
		r, ok := known.RetiredByID(id)
		if !ok || known.ClusterID != s.ClusterID {
			return false
		}
		s.Retired = append(s.Retired, r)
	}
	slices.SortFunc(s.Retired, func(a, b RetiredTable) int { return cmp.Compare(a.Table.ID, b.Table.ID) })
	s.OmittedTables, s.OmittedRetired = nil, nil
	return true
}

// Node returns what is known of a node.
func (s *MetaSnapshot) Node(id catalog.NodeID) (NodeInfo, bool) {
	for _, n := range s.Nodes {
		if n.ID == id {
			return n, true
		}
	}
	return NodeInfo{}, false
}

// EachTable calls f for every table, including hidden, retired and internal ones.
func EachTable(s *MetaSnapshot, f func(*catalog.Table)) {
	for _, t := range s.Tables {
		f(t)
	}
	for _, h := range s.Hidden {
		f(h.Table)
	}
	for _, r := range s.Retired {
		f(r.Table)
	}
	for _, t := range s.Internal {
		f(t)
	}
}
