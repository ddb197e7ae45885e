package meta

import (
	"slices"

	"skein/catalog"
	"skein/sqlstate"
)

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
	// Restarts has the next values of identity sequences.
	Restarts map[catalog.SequenceID]int64 `json:"restarts,omitempty"`
	// Unlock releases the write lock. If the lock has a copy, the table takes the copy's
	// id, columns, keys and tablets.
	Unlock bool `json:"unlock,omitempty"`

	held bool            // A transaction holds the locks of the table and its new parents.
	copy catalog.TableID // that the transaction has filled
}

func (a AlterAction) changesColumns() bool {
	return a.Kind == AlterAddColumn || a.Kind == AlterDropColumn || a.Kind == AlterRenameColumn
}

func concurrentChange(t *catalog.Table) *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure, "another statement has altered table %s", t.QualifiedName()).
		WithHint("Run the statement again.")
}

// define applies the request's Definition, if it has one, to a copy of a table.
func (s *State) define(t *catalog.Table, r *AlterTable) *sqlstate.Error {
	d, old := r.Definition, *t
	switch {
	case d == nil && (t.HasRowExpressions() || len(t.Indexes) > 0 || len(t.ForeignKeys) > 0) && slices.ContainsFunc(r.Actions, AlterAction.changesColumns):
		return concurrentChange(t) // the sender did not know what depends on the columns
	case d == nil:
		return nil
	case d.Version != t.Version || d.Unlock != (t.Lock != nil):
		return concurrentChange(t)
	}
	t.Columns, t.Checks, t.Indexes, t.ForeignKeys, t.KeyName = slices.Clone(d.Columns), d.Checks, d.Indexes, d.ForeignKeys, d.KeyName
	t.PrimaryKey, t.Partitioning.Columns = t.SameColumns(&old, old.PrimaryKey), t.SameColumns(&old, old.Partitioning.Columns)
	if d.View != nil {
		if t.View = d.View; !d.View.Materialized || old.View != nil {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "%s %s cannot take this query", old.Kind(), t.QualifiedName())
		}
		if err := s.checkSources(t); err != nil {
			return err
		}
	}
	rewritten := d.copy
	if lock := t.Lock; d.Unlock {
		t.WriteEpoch, t.Lock, rewritten = lock.Epoch, nil, lock.Copy
	}
	if filled := s.tables.active(rewritten); filled != nil && filled.Hidden {
		c := filled.Table
		t.ID, t.Columns, t.PrimaryKey = c.ID, slices.Clone(c.Columns), c.PrimaryKey
		t.Partitioning, t.Tablets, t.Layout = c.Partitioning, c.Tablets, c.Layout
	} else if rewritten != 0 {
		return concurrentChange(t)
	}
	if len(t.PrimaryKey) == 0 {
		t.KeyComment = ""
	}
	t.AssignColumnIDs()
	for i := range t.Columns {
		if was := old.ColumnByID(t.Columns[i].ID); was >= 0 {
			t.Columns[i].Comment = old.Columns[was].Comment
		}
	}
	return nil
}
