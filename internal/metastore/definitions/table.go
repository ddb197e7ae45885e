package definitions

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func init() {
	register(createTable)
	register(publishAlone)
	register(dropTable)
}

func createTable(s *Set, r *metastore.CreateTable) metastore.Answer {
	if err := tablecheck.Table(r.Table); err != nil {
		return metastore.Reject(err)
	}
	t := *r.Table
	t.RowSecurity = nil // A copy inherits its table's row-level security when it replaces the table.
	if t.View != nil && (!t.View.Materialized || !r.Hidden) {
		return metastore.Reject(sqlstate.New(sqlstate.InvalidTableDefinition, "table %s has a query, but is no hidden materialized view", t.QualifiedName()))
	}
	if !r.Hidden {
		if err := updateCopies(s, &t); err != nil {
			return metastore.Reject(err)
		}
	}
	if t.Keyless() && len(t.Tablets) > 1 {
		return metastore.Reject(sqlstate.New(sqlstate.InvalidTableDefinition, "keyless table %s must be created with one tablet", t.QualifiedName()))
	}
	if err := s.checkSchema(&t); err != nil && !(r.Hidden && r.NewSchema) {
		return metastore.Reject(err)
	}
	if err := checkRelationName(s, &t); err != nil && !r.Hidden {
		return metastore.Reject(err)
	}
	name := tableset.Name{Schema: t.Schema, Name: t.Name}
	if s.tables.Named(name) != 0 && !r.Hidden {
		return metastore.Reject(duplicateTable(name))
	}
	if err := cmp.Or(s.tables.CheckCapacity(), s.history.checkCapacity(), checkMirrored(s.tables, nil, &t), checkForeignKeys(s.tables, &t, r.Hidden, nil, r.ParentLocks)); err != nil {
		return metastore.Reject(err)
	}
	if err := checkBucket(s, &t); err != nil {
		return metastore.Reject(err)
	}
	if t.AllReplicas {
		var err *sqlstate.Error
		t.Replicas, err = s.host.Placement().AllReplicas(0)
		if err != nil {
			return metastore.Reject(err)
		}
	}
	p := s.host.Placement().Placer(s.tables.Placed())
	replicas, err := p.Replicas(t.QualifiedName(), t.Replicas)
	if err != nil {
		return metastore.Reject(err)
	}
	t.ID, t.Columns = s.Counters.NextTable, slices.Clone(t.Columns)
	t.ACL = s.roles.policy.OrInitial().NewACL(privilege.Table, t.ACL.OwnerName(), t.Schema)
	t.AssignColumnIDs()
	sequences, err := newSequences(s, &t)
	if err == nil {
		err = attachCopy(s.tables, r, &t)
	}
	if err != nil {
		return metastore.Reject(err)
	}
	s.Counters.Version++
	s.Counters.NextTable++
	t.Version, t.Replicas = s.Counters.Version, replicas
	t.Tablets = slices.Clone(t.Tablets)
	for i, nodes := range s.host.Placement().PlaceTable(p, &t, s.tables.Peer(&t)) {
		s.tables.Assign(&t.Tablets[i], nodes)
	}
	s.tables.Put(&tableset.Record{Table: &t, Hidden: r.Hidden, CreatedUnixMS: r.CreatedUnixMS})
	s.sequences.apply(sequences)
	return s.Accepted(s.tables.Stored(t.ID).Table)
}

// checkBucket refuses a new table with cold_after unless all workers have the bucket. It accepts the copy that is to replace
// such a table, so that one worker's setting does not block TRUNCATE, a rewrite or a refresh.
func checkBucket(s *Set, t *catalog.Table) *sqlstate.Error {
	if t.ColdAfter == nil {
		return nil
	}
	if old := s.tables.Stored(s.tables.Named(tableset.Name{Schema: t.Schema, Name: t.Name})); old != nil && old.Table.ColdAfter != nil {
		return nil
	}
	return s.host.Placement().CheckBucket()
}

// publishAlone publishes a table outside a transaction.
func publishAlone(s *Set, r *metastore.PublishTable) metastore.Answer {
	if err := checkRelabeled(s, metastore.CatalogChange{Publish: r}, s.objects.relabeled()); err != nil {
		return metastore.Reject(err)
	}
	return publishTable(s, r)
}

func publishTable(s *Set, r *metastore.PublishTable) metastore.Answer {
	record := s.tables.Active(r.ID)
	switch {
	case record == nil || record.Table.StateOf != 0:
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "table with id %d does not exist", r.ID))
	case !record.Hidden:
		return metastore.Reject(sqlstate.New(sqlstate.InvalidParameter, "table %s is already published", record.Table.QualifiedName()))
	}
	t := *record.Table
	t.Schema, t.Name = cmp.Or(r.Schema, t.Schema), cmp.Or(r.Name, t.Name)
	if err := cmp.Or(s.checkSchema(&t), checkRelationName(s, &t), updateCopies(s, &t)); err != nil {
		return metastore.Reject(err)
	}
	name := tableset.Name{Schema: t.Schema, Name: t.Name}
	replaced := s.tables.Named(name)
	taken := replaced != 0
	if taken && (!r.Replace || s.sequences.byID.Get(catalog.SequenceID(replaced)) != nil) {
		return metastore.Reject(duplicateTable(name))
	}
	old := s.tables.Relation(replaced)
	if err := cmp.Or(checkReplace(s, old, &t), checkPublished(s, old, &t, r.Replace), s.sequences.restrictUsers(s.sequences.owned(replaced), replaced)); err != nil {
		return metastore.Reject(err)
	}
	if err := cmp.Or(old.CheckMirror(t.Mirror), checkMirrored(s.tables, nil, &t), checkForeignKeys(s.tables, &t, false, t.ForeignKeys, nil)); err != nil {
		return metastore.Reject(err)
	}
	if taken {
		if slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Parent == replaced }) {
			return metastore.Reject(sqlstate.New(sqlstate.DependentObjects, "table %s cannot reference the table that it replaces", t.QualifiedName()))
		}
		if err := restrictChildren(s.tables, "replace", "Drop the foreign key first, or change the rows with MERGE.", replaced); err != nil {
			return metastore.Reject(err)
		}
		readers, err := redirectedReaders(s, old, &t, false)
		if err == nil {
			err = checkNoCopy(s, old, t.ID)
		}
		if err != nil {
			return metastore.Reject(err)
		}
		t.RowSecurity = old.RowSecurity
		updateReaders(s, passPolicies(s, replaced, &t, readers)...)
		removeTable(s, replaced, metastore.TableReplaced, t.ID)
		s.cascade(s.partRefs([]ref{relationRef(replaced)})...)
		t.ACL = aclByColumnName(old, &t)
		s.passOwner(relationRef(t.ID), t.ACL.OwnerName())
	}
	s.Counters.Version++
	t.Version = s.Counters.Version
	s.tables.Put(&tableset.Record{Table: &t, CreatedUnixMS: record.CreatedUnixMS})
	answer := s.Accepted(&t)
	answer.Replaced = replaced
	return answer
}

func dropTable(s *Set, r *metastore.DropTable) metastore.Answer {
	id := r.ID
	if id == 0 {
		if id = s.tables.Named(tableset.Name{Schema: r.Schema, Name: r.Name}); id == 0 {
			name := catalog.Table{Schema: r.Schema, Name: r.Name}
			return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "table %s does not exist", name.QualifiedName()))
		}
	}
	record := s.tables.Active(id)
	if record == nil || record.Table.StateOf != 0 {
		return metastore.Reject(sqlstate.New(sqlstate.UndefinedTable, "table with id %d does not exist", id))
	}
	if err := record.Table.CheckMirror(""); err != nil && !record.Hidden {
		return metastore.Reject(err)
	}
	if err := s.drop([]ref{relationRef(id)}, false); err != nil {
		return metastore.Reject(err)
	}
	return s.Accepted(record.Table)
}

func duplicateTable(name tableset.Name) *sqlstate.Error {
	t := catalog.Table{Schema: name.Schema, Name: name.Name}
	return sqlstate.New(sqlstate.DuplicateTable, "relation %s already exists", t.QualifiedName())
}
