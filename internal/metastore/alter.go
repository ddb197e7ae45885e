package metastore

import (
	"slices"
	"time"

	"skein/catalog"
	"skein/internal/schema/tableoption"
	"skein/sqlstate"
)

// CmdAlterTable changes a table: AlterTable -> TableReply.
const CmdAlterTable = "alter_table"

// AlterTable applies all Actions to a visible table, in order and atomically. The table gets a new version. It keeps
// its id and tablets unless it was rewritten.
type AlterTable struct {
	RequestID string          `json:"request_id"`
	ID        catalog.TableID `json:"id"`
	Actions   []AlterAction   `json:"actions"`
	// Definition, if set, already includes the Actions that change columns.
	Definition *Definition `json:"definition,omitempty"`
	// Restores is set if the Definition and its copy come from the table's history, so its columns may have other
	// names.
	Restores bool `json:"restores,omitempty"`
	// Mirror is the table's mirror at the time that the gateway checked the session.
	Mirror string `json:"mirror,omitempty"`
}

func (AlterTable) Command() string { return CmdAlterTable }

// AlterKind is a kind of AlterAction.
type AlterKind string

// What can be altered. The name of every table option that SET takes is a kind too: see Option.
const (
	AlterAddColumn    AlterKind = "add_column"
	AlterDropColumn   AlterKind = "drop_column"
	AlterRenameColumn AlterKind = "rename_column"
	AlterRenameTable  AlterKind = "rename_table"
	AlterSetSchema    AlterKind = "set_schema"
	AlterAutoSplit    AlterKind = "auto_split" // whether tablets are split and merged automatically
	AlterReplicas     AlterKind = "replicas"   // how many replicas each tablet should have

	AlterHistoryRetention AlterKind = "history_retention"
	AlterTTL              AlterKind = "ttl"
	AlterMirror           AlterKind = "mirror"   // to NewName; it needs the gate compat.MirroredTables
	AlterRefresh          AlterKind = "refresh"  // it needs the gate compat.MaintainedViews
	AlterSortKey          AlterKind = "sort_key" // it needs the gate compat.SortKeys
)

// The kinds that change row-level security. They need the gate compat.RowSecurity.
const (
	AlterRowSecurity      AlterKind = "row_security"
	AlterForceRowSecurity AlterKind = "force_row_security"
	AlterCreatePolicy     AlterKind = "create_policy"
	AlterPolicy           AlterKind = "alter_policy" // its roles and conditions, unless they are nil
	AlterRenamePolicy     AlterKind = "rename_policy"
	AlterCommentPolicy    AlterKind = "comment_policy"
	AlterDropPolicy       AlterKind = "drop_policy"
	AlterBarrier          AlterKind = "security_barrier" // of a view
	AlterInvoker          AlterKind = "security_invoker" // of a view
)

// OnSecurity reports whether the kind changes row-level security.
func (k AlterKind) OnSecurity() bool {
	switch k {
	case AlterRowSecurity, AlterForceRowSecurity, AlterCreatePolicy, AlterPolicy, AlterRenamePolicy, AlterCommentPolicy, AlterDropPolicy, AlterBarrier, AlterInvoker:
		return true
	}
	return false
}

// RowSecurityNotFinalized refuses what needs the gate compat.RowSecurity while that is closed.
func RowSecurityNotFinalized() *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInState, "row-level security is not available while the cluster's upgrade is not finalized").
		WithDetail("That includes BYPASSRLS, security_barrier and security_invoker.").WithHint("Run skein admin upgrade finalize.")
}

// AlterAction is one step of an AlterTable.
type AlterAction struct {
	Kind    AlterKind       `json:"kind"`
	Name    string          `json:"name,omitempty"`     // the column dropped or renamed, or the policy
	NewName string          `json:"new_name,omitempty"` // of the column or table renamed, or the schema
	Column  *catalog.Column `json:"column,omitempty"`   // the one added; its id is assigned
	// Quiet implements IF NOT EXISTS and IF EXISTS for a column.
	Quiet bool `json:"quiet,omitempty"`
	On    bool `json:"on,omitempty"` // of AlterAutoSplit, and of the switches of row-level security
	// Cascade drops the views that use a dropped column.
	Cascade bool `json:"cascade,omitempty"`
	// Replicas is the count of AlterReplicas. On stands for 'all', and needs the gate compat.AllReplicas.
	Replicas int `json:"replicas,omitempty"`
	// Retention is the value of AlterHistoryRetention, and TTL that of AlterTTL. Nil resets the option.
	Retention *time.Duration `json:"retention,omitempty"`
	TTL       *catalog.TTL   `json:"ttl,omitempty"`
	// SortKey is the value of AlterSortKey. Nil resets the option. A slice would make AlterAction incomparable.
	SortKey *[]catalog.SortColumn `json:"sort_key,omitempty"`
	// Refresh is the value of AlterRefresh. Nil resets all its options.
	Refresh *catalog.RefreshOptions `json:"refresh,omitempty"`
	// Policy has what the action sets of the policy Name.
	Policy *catalog.Policy `json:"policy,omitempty"`
	// Value has the new value of an option that has no field here, and needs that option's gate. See tableoption.Change.
	Value *catalog.Table `json:"value,omitempty"`
}

// Option returns the table option that the kind sets or resets, or nil.
func (k AlterKind) Option() *tableoption.Option {
	o := tableoption.Find(string(k))
	if o == nil || o.Layout || o.Name != string(k) {
		return nil
	}
	return o
}

// OptionAction returns the action that gives an option the value that it has in t.
func OptionAction(o *tableoption.Option, t *catalog.Table) AlterAction {
	c := o.ChangeTo(t)
	return AlterAction{
		Kind: AlterKind(o.Name),
		On:   c.On, Replicas: c.Replicas, NewName: c.NewName, Retention: c.Retention, TTL: c.TTL, SortKey: c.SortKey, Value: c.Value,
	}
}

// OptionChange reverses OptionAction.
func OptionChange(a *AlterAction) tableoption.Change {
	return tableoption.Change{On: a.On, Replicas: a.Replicas, NewName: a.NewName, Retention: a.Retention, TTL: a.TTL, SortKey: a.SortKey, Value: a.Value}
}

// Definition holds the columns and constraints that a gateway has derived from one
// version of a table. The meta group cannot derive them, because it does not read SQL.
type Definition struct {
	// Version must be the table's. Releasing a write lock changes the version, so the
	// holder of a lock that has expired is refused.
	Version     uint64               `json:"version"`
	Columns     []catalog.Column     `json:"columns"`
	Checks      []catalog.Check      `json:"checks,omitempty"`
	Indexes     []catalog.Index      `json:"indexes,omitempty"`
	KeyName     string               `json:"key_name,omitempty"`
	ForeignKeys []catalog.ForeignKey `json:"foreign_keys,omitempty"`
	// View makes a restored table the materialized view whose rows it holds.
	View *catalog.View `json:"view,omitempty"`
	// ParentLocks are needed for new foreign keys.
	ParentLocks *ParentLocks `json:"parent_locks,omitempty"`
	// Cascade drops the foreign keys that reference a key which the table loses.
	Cascade bool `json:"cascade,omitempty"`
	// Readers follow the new types of the table. Only a transaction can have them. Unless the table is mirrored, they
	// need the gate compat.DashboardViews.
	Readers []Rebound `json:"readers,omitempty"`
	// Restarts has the next values of identity sequences.
	Restarts map[catalog.SequenceID]int64 `json:"restarts,omitempty"`
	// Unlock releases the write lock. If the lock has a copy, the table takes the copy's
	// id, columns, keys and tablets.
	Unlock bool `json:"unlock,omitempty"`
}

// Rebound is a stored query that a gateway has bound to new column types.
type Rebound struct {
	// Relation is the view, or the table of the policy. It is 0 for a function.
	Relation catalog.TableID  `json:"relation,omitempty"`
	Function catalog.ObjectID `json:"function,omitempty"`
	Policy   string           `json:"policy,omitempty"`
	Check    bool             `json:"check,omitempty"` // the query is the policy's WITH CHECK
	// New replaces Old, which must be the stored query.
	Old catalog.View `json:"old"`
	New catalog.View `json:"new"`
	// Columns have the new types of a view that is not materialized.
	Columns []catalog.Column `json:"columns,omitempty"`
}

// OnlyRenames reports whether the request changes nothing but the name or the schema.
func (r *AlterTable) OnlyRenames() bool {
	return r.Definition == nil && !slices.ContainsFunc(r.Actions, func(a AlterAction) bool { return a.Kind != AlterRenameTable && a.Kind != AlterSetSchema })
}
