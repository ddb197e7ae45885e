package definitions

import (
	"cmp"
	"reflect"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

func init() {
	register(alterAlone)
}

func alterAlone(s *Set, r *metastore.AlterTable) metastore.Answer {
	return alterTable(s, r, prepared{})
}

// prepared is what a transaction has set up for the Definition of an AlterTable.
type prepared struct {
	locks bool            // The transaction holds the write locks of the table and its new parents.
	copy  catalog.TableID // the hidden table that the transaction has filled, or 0
}

func alterTable(s *Set, r *metastore.AlterTable, held prepared) metastore.Answer {
	if view := s.tables.View(r.ID); view != nil {
		return alterView(s, view.Table, r.Actions)
	}
	record := s.tables.Stored(r.ID)
	if record == nil || record.Hidden {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "table with id %d does not exist", r.ID))
	}
	t := *record.Table
	t.Columns = slices.Clone(t.Columns)
	t.AssignColumnIDs() // of a table from before columns had ids
	if err := cmp.Or(checkMirroredActions(&t, r), define(s, &t, r, held.copy)); err != nil {
		return metastore.Reject(err)
	}
	changed := r.Definition != nil
	for i := range r.Actions {
		if r.Definition != nil && changesColumns(r.Actions[i]) {
			continue
		}
		did, err := alter(s, &t, &r.Actions[i])
		if err != nil {
			return metastore.Reject(err)
		}
		changed = changed || did
	}
	if !changed {
		return s.Accepted(record.Table)
	}
	t.SortKey = t.FitSortKey(t.SortKey)
	if err := cmp.Or(tablecheck.Table(&t), checkTTL(s.tables, r.ID, &t), checkMirrored(s.tables, record.Table, &t), updateCopies(s, &t)); err != nil {
		return metastore.Reject(err)
	}
	children, err := followParent(s.tables, r.ID, &t, r.Definition != nil && r.Definition.Cascade)
	if err == nil && r.Definition != nil {
		known := record.Table.ForeignKeys
		if held.locks {
			known = t.ForeignKeys
		}
		err = checkForeignKeys(s.tables, &t, false, known, r.Definition.ParentLocks)
	}
	if err != nil {
		return metastore.Reject(err)
	}
	broken, err := brokenViews(s, record.Table, &t, r.Actions)
	if err == nil {
		err = spareRollups(s, t.ACL, frozenDependents(s, broken, nil))
	}
	if err != nil {
		return metastore.Reject(err)
	}
	sequences, err := alteredSequences(s, record.Table, &t, r)
	if err != nil {
		return metastore.Reject(err)
	}
	// Without a rewrite, release 0.3 accepts what this refuses. Release 0.4, which has the gate, panics there.
	if t.ID != r.ID || s.host.Compatibility().Open(compat.RowSecurity) {
		if err := checkOutlasts(s, record.Table, broken); err != nil {
			return metastore.Reject(err)
		}
	}
	if s.cascade(broken...); len(broken) > 0 && s.tables.Stored(r.ID) != nil { // Its own policies may be among them.
		passPolicies(s, r.ID, &t, nil)
	}
	if t.ID != r.ID {
		readers, err := redirectedReaders(s, record.Table, &t, r.Restores)
		if err != nil {
			return metastore.Reject(err)
		}
		updateReaders(s, passPolicies(s, r.ID, &t, readers)...)
		if r.Restores && s.history.Kept() { // The table may be a copy that retire discards.
			s.history.passSeal(record, metastore.RetiredTable{Table: record.Table, Retirement: metastore.Retirement{At: s.Now, Cause: metastore.TableRewritten, Restored: true}})
		}
		if retire(s, r.ID, metastore.TableRewritten, t.ID, nil); r.Restores {
			markRestored(s, record.Table)
		}
	}
	for _, child := range children {
		// The child's policies may have followed the table, or have been dropped with a column of it.
		if now := s.tables.Stored(child.Table.ID); now != nil && now.Table.RowSecurity != child.Table.RowSecurity {
			child.Table.RowSecurity, child.Table.Version = now.Table.RowSecurity, now.Table.Version
		}
		// Another transaction's hidden child was not checked against a transaction's copy, and so loses its parent.
		if !child.Hidden || child.Retired != nil || held.copy == 0 {
			putChild(s.tables, child)
		}
	}
	t.ACL = withoutDroppedColumns(&t)
	s.Counters.Version++
	if r.Definition != nil || slices.ContainsFunc(r.Actions, outdatesPlans) {
		t.Version = s.Counters.Version
	}
	if !slices.Equal(t.SortKey, record.Table.SortKey) {
		t.SortKeyVersion = s.Counters.Version
	}
	s.tables.Release(tableset.Name{Schema: record.Table.Schema, Name: record.Table.Name})
	s.tables.Put(&tableset.Record{Table: &t, CreatedUnixMS: record.CreatedUnixMS})
	s.sequences.apply(sequences)
	return s.Accepted(s.tables.Stored(t.ID).Table)
}

// outdatesPlans reports whether running plans and writes may depend on what an action changes.
func outdatesPlans(a metastore.AlterAction) bool {
	o := a.Kind.Option()
	return o == nil || !o.KeepsPlans
}

// checkOutlasts refuses to alter a materialized view that depends on itself, if dropping the broken
// readers would remove its record. Earlier releases accept the rewrite if the history keeps the record.
func checkOutlasts(s *Set, old *catalog.Table, broken []ref) *sqlstate.Error {
	kept := s.Now != 0 && old.Temporary == nil && s.host.HistoryRetention(old) != 0
	if kept || !slices.Contains(s.withDependents(broken...), relationRef(old.ID)) {
		return nil
	}
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "%s %s depends on itself", old.Kind(), old.QualifiedName())
}

// alter applies one action to a private copy of a table, and reports whether anything changed.
func alter(s *Set, t *catalog.Table, a *metastore.AlterAction) (bool, *sqlstate.Error) {
	if a.Kind.OnSecurity() {
		return alterSecurity(s, t, a)
	}
	if err := checkViewAction(t, a.Kind); err != nil {
		return false, err
	}
	switch a.Kind {
	case metastore.AlterAddColumn:
		return addColumn(t, a)
	case metastore.AlterDropColumn:
		return dropColumn(t, a)
	case metastore.AlterRenameColumn:
		return renameColumn(t, a)
	case metastore.AlterRenameTable:
		name := tableset.Name{Schema: t.Schema, Name: a.NewName}
		if owner := s.tables.Named(name); owner != 0 && (owner != t.ID || a.NewName == t.Name) {
			return false, duplicateTable(name)
		}
		if err := checkRelationName(s, &catalog.Table{Schema: t.Schema, Name: a.NewName, View: t.View}); err != nil {
			return false, err
		}
		t.Name = a.NewName
		return true, nil
	case metastore.AlterSetSchema:
		return setSchema(s, t, a.NewName)
	case metastore.AlterReplicas:
		if a.On {
			return setAllReplicas(s, t)
		}
		return setReplicas(s, t, a.Replicas)
	case metastore.AlterSortKey:
		return setSortKey(t, *cmp.Or(a.SortKey, new([]catalog.SortColumn)))
	case metastore.AlterRefresh:
		return setRefresh(t, a.Refresh)
	}
	if a.Value != nil && a.Value.ColdAfter != nil && t.ColdAfter == nil {
		if err := s.host.Placement().CheckBucket(); err != nil {
			return false, err
		}
	}
	if o := a.Kind.Option(); o != nil {
		return o.Apply(t, metastore.OptionChange(a)), nil
	}
	return false, sqlstate.New(sqlstate.InvalidParameter, "unknown way %q to alter a table", a.Kind)
}

// setSortKey replaces the sort key, unless another statement has locked the table or dropped a column of the key.
func setSortKey(t *catalog.Table, key []catalog.SortColumn) (bool, *sqlstate.Error) {
	if t.Lock != nil || len(t.FitSortKey(key)) < len(key) {
		return false, concurrentChange(t)
	}
	changed := !slices.Equal(t.SortKey, key)
	t.SortKey = key
	return changed, nil
}

// setRefresh replaces the refresh options of a materialized view.
func setRefresh(t *catalog.Table, options *catalog.RefreshOptions) (bool, *sqlstate.Error) {
	if t.Kind() != catalog.KindMaterializedView {
		return false, sqlstate.New(sqlstate.WrongObjectType, "%s is a %s, not a materialized view", t.QualifiedName(), t.Kind())
	}
	changed := !reflect.DeepEqual(t.View.Refresh, options)
	t.View = new(*t.View)
	t.View.Refresh = options
	return changed, nil
}

// setSchema moves a table to another schema.
func setSchema(s *Set, t *catalog.Table, schema string) (bool, *sqlstate.Error) {
	if t.Schema == schema {
		return false, nil
	}
	if t.Temporary != nil {
		return false, sqlstate.New(sqlstate.FeatureNotSupported, "temporary table %q cannot leave its schema", t.Name)
	}
	t.Schema = schema
	if err := cmp.Or(s.checkSchema(t), checkRelationName(s, t)); err != nil {
		return false, err
	}
	if name := (tableset.Name{Schema: schema, Name: t.Name}); s.tables.Named(name) != 0 {
		return false, duplicateTable(name)
	}
	return true, nil
}

// setReplicas records how many replicas a table's tablets should have. The
// balancer then adds or removes replicas.
func setReplicas(s *Set, t *catalog.Table, n int) (bool, *sqlstate.Error) {
	if n < 1 {
		return false, sqlstate.New(sqlstate.InvalidParameter, "table %s asks for %d replicas", t.QualifiedName(), n)
	}
	if n > t.Replicas || t.AllReplicas { // The count of 'all' may still include a draining node.
		if _, err := s.host.Placement().Placer(nil).Replicas(t.QualifiedName(), n); err != nil {
			return false, err
		}
	}
	if err := s.host.Placement().MayGrow(t, n); err != nil && n > t.Replicas {
		return false, err
	}
	changed := t.Replicas != n || t.AllReplicas
	t.Replicas, t.AllReplicas = n, false
	return changed, nil
}

// setAllReplicas lets the replica count of a table follow the workers.
func setAllReplicas(s *Set, t *catalog.Table) (bool, *sqlstate.Error) {
	n, err := s.host.Placement().AllReplicas(t.Replicas)
	if err != nil {
		return false, err
	}
	changed := n > t.Replicas || !t.AllReplicas
	t.Replicas, t.AllReplicas = max(n, t.Replicas), true // Only the balancer knows when to give up on a node.
	return changed, nil
}

func changesColumns(a metastore.AlterAction) bool {
	return a.Kind == metastore.AlterAddColumn || a.Kind == metastore.AlterDropColumn || a.Kind == metastore.AlterRenameColumn
}

func concurrentChange(t *catalog.Table) *sqlstate.Error {
	return sqlstate.New(sqlstate.SerializationFailure, "another statement has altered table %s", t.QualifiedName()).
		WithHint("Run the statement again.")
}

// define applies the request's Definition, if it has one, to a copy of a table. Rewritten is the
// hidden table that a transaction has filled, or 0.
func define(s *Set, t *catalog.Table, r *metastore.AlterTable, rewritten catalog.TableID) *sqlstate.Error {
	d, old := r.Definition, *t
	switch {
	case d == nil && (t.HasRowExpressions() || len(t.Indexes) > 0 || len(t.ForeignKeys) > 0) && slices.ContainsFunc(r.Actions, changesColumns):
		return concurrentChange(t) // the sender did not know what depends on the columns
	case d == nil:
		return nil
	case d.Version != t.Version || d.Unlock != (t.Lock != nil):
		return concurrentChange(t)
	}
	t.Columns, t.Checks, t.Indexes, t.ForeignKeys, t.KeyName = slices.Clone(d.Columns), d.Checks, d.Indexes, d.ForeignKeys, d.KeyName
	t.PrimaryKey, t.Partitioning.Columns = t.SameColumns(&old, old.PrimaryKey), t.SameColumns(&old, old.Partitioning.Columns)
	if d.View != nil {
		t.View = d.View
		if !d.View.Materialized || old.View != nil {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "%s %s cannot take this query", old.Kind(), t.QualifiedName())
		}
		if err := checkSources(s, t); err != nil {
			return err
		}
	}
	if lock := t.Lock; d.Unlock {
		t.WriteEpoch, t.Lock, rewritten = lock.Epoch, nil, lock.Copy
	}
	if filled := s.tables.Active(rewritten); filled != nil && filled.Hidden {
		c := filled.Table
		t.ID, t.Columns, t.PrimaryKey = c.ID, slices.Clone(c.Columns), c.PrimaryKey
		t.Partitioning, t.Tablets, t.Layout, t.Origin = c.Partitioning, c.Tablets, c.Layout, c.Origin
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
	if rewritten != 0 {
		return nil
	}
	return keepNumerics(&old, t)
}
