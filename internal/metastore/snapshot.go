package metastore

import (
	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore/access"
	"skein/internal/metastore/sweepstate"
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
	// Stamps are ordered by id. See LastChange.
	Stamps []Stamp `json:"stamps,omitempty"`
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
	// Schemas are those besides the initial schema, by name.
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
	// BackupBegun says that there is a BackupMark.
	BackupBegun bool `json:"backup_begun,omitempty"`
	// Chains are the archives that follow the cluster. They advance and expire without a new version.
	Chains []Chain `json:"chains,omitempty"`
	// Sweep is the state of the sweep of the bucket. Its markers and its clock change without a new version.
	Sweep sweepstate.State `json:"sweep,omitzero"`
	// Policy is nil until it is first changed. See AccessOf.
	Policy *privilege.Policy `json:"policy,omitempty"`
	// Joins has the times of the memberships that may be newer than a retired table. See PastColumns.
	Joins []access.Join `json:"joins,omitempty"`

	leases []GatewayLease
	by     indexes
	log    changeLog
	// shadowed has the relations whose names lead to others in an open transaction. They are visible in every other way.
	shadowed map[catalog.TableID]bool
	// Successors are the tablets that were split or merged, by id.
	Successors []Successor `json:"successors,omitempty"`
	// Bounds has the last bounds of the tablets that have had any, by tablet. See BoundsOf.
	Bounds []*catalog.TabletBounds `json:"bounds,omitempty"`
}

// HiddenTable is a table that was created hidden and not published yet, or the state table of a view.
type HiddenTable struct {
	Table         *catalog.Table `json:"table"`
	CreatedUnixMS int64          `json:"created_unix_ms"`
}

// Table returns a visible, hidden or internal table by id.
func (s *MetaSnapshot) Table(id catalog.TableID) (*catalog.Table, bool) {
	if IsInternal(id) {
		return relationList.find(s.Internal, nil, id)
	}
	if t := VisibleTable(s, id); t != nil {
		return t, true
	}
	h, ok := hiddenList.find(s.Hidden, s.by.hidden, id)
	return h.Table, ok
}

// TableNamed returns a visible table.
func (s *MetaSnapshot) TableNamed(schema, name string) (*catalog.Table, bool) {
	return relationList.first(s.Tables, s.by.tables, nameTerm(byName, schema, name), func(t *catalog.Table) bool { return answersTo(s, t, schema, name) })
}

func answersTo(s *MetaSnapshot, t *catalog.Table, schema, name string) bool {
	return t.Schema == schema && t.Name == name && !s.shadowed[t.ID]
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
