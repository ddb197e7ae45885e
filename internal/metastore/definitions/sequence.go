package definitions

import (
	"cmp"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/journal"
	"skein/internal/metastore/recordset"
	"skein/internal/metastore/sequences"
	"skein/internal/metastore/tablecheck"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const sequenceKind kindID = 2

func init() {
	registerKind(sequenceKind, newSequenceSet)
	register(defineSequence)
	register(dropSequences)
}

// maxSequences bounds the sequences of a cluster.
const maxSequences = 20_000

var recordSequence = journal.Reserve('q')

// sequenceSet is the kind of sequences. It registers their names in the tables' name space, and keeps the column
// defaults consistent with them.
type sequenceSet struct {
	standalone
	*journal.Journal
	host   Host
	tables *tableset.Set
	byID   *recordset.Set[catalog.SequenceID, *metastore.SequenceState]
	shown  recordset.List[catalog.SequenceID, *metastore.SequenceState, *metastore.SequenceState]
	// commentBytes is the length of all comments.
	commentBytes int
	// transaction is the one whose changes are being made, or nil.
	transaction *footprint
}

func newSequenceSet(s *Set) kind {
	return &sequenceSet{Journal: s.Journal, host: s.host, tables: s.tables, byID: recordset.New[catalog.SequenceID](sequenceTerms)}
}

func (s *sequenceSet) clone(into *Set) kind {
	return &sequenceSet{Journal: into.Journal, host: into.host, tables: into.tables, byID: s.byID.Clone(), commentBytes: s.commentBytes}
}

func (s *sequenceSet) load(record byte, _ uint64, value []byte) (bool, error) {
	if record != recordSequence {
		return false, nil
	}
	return true, decode(value, func(q metastore.SequenceState) { s.index(&q) })
}

func (s *sequenceSet) snapshot(snap *metastore.MetaSnapshot) {
	snap.Sequences = s.shown.Of(s.byID, func(q *metastore.SequenceState) catalog.SequenceID { return q.ID }, recordset.Itself)
}

func sequenceTerms(q *metastore.SequenceState) []tableset.Term {
	terms := append(tableset.SequencesIn(q.Reference()), tableset.InSchema(q.Schema))
	if q.OwnerTable != 0 {
		terms = append(terms, tableset.OwnedBy(q.OwnerTable))
	}
	if q.Temporary != nil {
		terms = append(terms, tableset.OnGateway(q.Temporary.Gateway))
	}
	return terms
}

func (s *sequenceSet) list(_ *Set, in *scope) []entry { return sequenceEntries(inScope(s.byID, in)) }

func sequenceEntries(all []*metastore.SequenceState) (list []entry) {
	for _, q := range all {
		list = append(list, entry{
			Object: privilege.Object{Kind: privilege.Sequence, ID: uint64(q.ID)}, ref: ref{kind: sequenceKind, id: uint64(q.ID)},
			acl: q.ACL, schema: q.Schema, temporary: q.Temporary, part: q.OwnerTable != 0,
		})
	}
	return list
}

func (s *sequenceSet) describe(r ref) string {
	return "sequence " + s.byID.Get(catalog.SequenceID(r.id)).QualifiedName()
}

func (s *sequenceSet) setACL(_ *Set, r ref, acl *privilege.ACL) {
	q := *s.byID.Get(catalog.SequenceID(r.id))
	q.ACL = acl
	s.put(q)
}

func (s *sequenceSet) comment(set *Set, r *metastore.Comment) (bool, *sqlstate.Error) {
	if r.Sequence == 0 {
		return false, nil
	}
	if s.byID.Get(r.Sequence) == nil {
		return true, droppedSequence()
	}
	q := *s.byID.Get(r.Sequence)
	if err := checkCommentCapacity(set, len(r.Text)-len(q.Comment)); err != nil {
		return true, err
	}
	q.Comment = r.Text
	s.put(q)
	return true, nil
}

func (s *sequenceSet) remove(_ *Set, r ref) {
	if q := s.byID.Get(catalog.SequenceID(r.id)); q != nil {
		s.removeAll([]*metastore.SequenceState{q})
	}
}

func (s *sequenceSet) parts(of []ref) []entry {
	return sequenceEntries(s.owned(idsOf[catalog.TableID](relationKind, of)...))
}

func (s *sequenceSet) restrict(dropping []ref) *sqlstate.Error {
	ids := idsOf[catalog.SequenceID](sequenceKind, dropping)
	return s.restrictUsers(s.byID.Select(ids, nil), idsOf[catalog.TableID](relationKind, dropping)...)
}

func (*sequenceSet) stage() dropStage { return dropLate }

func (s *sequenceSet) schemaNotEmpty(schema string, members []ref) *sqlstate.Error {
	return schemaNotEmpty(schema, fmt.Sprintf("sequence %q", s.byID.Get(catalog.SequenceID(members[0].id)).Name))
}

// replace changes a sequence in memory, or deletes it for nil. It leaves the name space alone.
func (s *sequenceSet) replace(id catalog.SequenceID, q *metastore.SequenceState) {
	if was := s.byID.Put(id, q); was != nil {
		s.commentBytes -= len(was.Comment)
	}
	if q != nil {
		s.commentBytes += len(q.Comment)
	}
}

// index adds or replaces a sequence in memory. Sequences share their ids and
// their name space with tables.
func (s *sequenceSet) index(q *metastore.SequenceState) {
	if old := s.byID.Get(q.ID); old != nil {
		s.tables.Release(tableset.Name{Schema: old.Schema, Name: old.Name})
	}
	s.replace(q.ID, q)
	s.tables.Claim(tableset.Name{Schema: q.Schema, Name: q.Name}, catalog.TableID(q.ID))
}

// put stores a sequence, and gives a new one its id.
func (s *sequenceSet) put(q metastore.SequenceState) *metastore.SequenceState {
	if q.ID == 0 {
		q.ID = catalog.SequenceID(s.Counters.NextTable)
		s.Counters.NextTable++
	}
	q.Changes++
	s.index(&q)
	s.Write(recordSequence, uint64(q.ID), q)
	return &q
}

func defineSequence(s *Set, r *metastore.DefineSequence) metastore.Answer {
	q := metastore.SequenceState{Sequence: r.Sequence, Last: r.Sequence.Start}
	q.ACL = s.roles.policy.OrInitial().NewACL(privilege.Sequence, r.Owner, q.Schema)
	if q.ID != 0 {
		old := s.sequences.byID.Get(q.ID)
		switch {
		case old == nil:
			return metastore.Reject(droppedSequence())
		case old.Version != q.Version:
			return metastore.Reject(sqlstate.New(sqlstate.SerializationFailure, "another statement has altered sequence %s", old.QualifiedName()).
				WithHint("Run the statement again."))
		case s.sequences.isIdentity(old) && (q.OwnerTable != old.OwnerTable || q.OwnerColumn != old.OwnerColumn):
			return metastore.Reject(sqlstate.New(sqlstate.FeatureNotSupported, "the owner of identity sequence %s cannot be changed", old.QualifiedName()))
		}
		q.Last, q.Called, q.Changes, q.Comment, q.ACL = old.Last, old.Called, old.Changes, old.Comment, old.ACL
	}
	if r.Restart != nil {
		q.Last, q.Called = *r.Restart, false
	}
	place := &catalog.Table{Schema: q.Schema, Name: q.Name, Temporary: q.Temporary}
	if err := cmp.Or(s.checkSchema(place), s.sequences.check(&q), s.sequences.checkOwner(&q)); err != nil {
		return metastore.Reject(err)
	}
	s.Counters.Version++
	s.sequences.store(q)
	if t := s.tables.Relation(q.OwnerTable); t != nil {
		s.passOwner(relationRef(t.ID), t.ACL.OwnerName())
	}
	return s.Accepted(nil)
}

func droppedSequence() *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped the sequence")
}

// check checks the name, the options and the position of a sequence.
func (s *sequenceSet) check(q *metastore.SequenceState) *sqlstate.Error {
	if q.Name == "" || q.Bits != 16 && q.Bits != 32 && q.Bits != 64 {
		return sqlstate.New(sqlstate.InvalidParameter, "sequence %s: it needs a name and an integer type", q.QualifiedName())
	}
	name := tableset.Name{Schema: q.Schema, Name: q.Name}
	switch {
	case s.tables.Named(name) != 0 && s.tables.Named(name) != catalog.TableID(q.ID):
		return duplicateTable(name)
	case q.ID == 0 && s.byID.Len() >= maxSequences:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "there are already %d sequences", s.byID.Len())
	}
	return cmp.Or(sequences.Check(q), tablecheck.Name("sequence", q.Name))
}

func (s *sequenceSet) checkOwner(q *metastore.SequenceState) *sqlstate.Error {
	switch t := s.tables.Relation(q.OwnerTable); {
	case q.OwnerTable == 0:
	case t == nil || t.View != nil || t.ColumnByID(q.OwnerColumn) < 0:
		return sqlstate.New(sqlstate.UndefinedColumn, "the column that owns sequence %s does not exist", q.QualifiedName())
	case t.Schema != q.Schema:
		return sqlstate.New(sqlstate.ObjectNotInState, "sequence %q must be in the schema of its owner, table %s", q.Name, t.QualifiedName())
	}
	return nil
}

// isIdentity reports whether a sequence is that of an identity column.
func (s *sequenceSet) isIdentity(q *metastore.SequenceState) bool {
	owner := s.tables.Stored(q.OwnerTable)
	return owner != nil && slices.ContainsFunc(owner.Table.Columns, func(c catalog.Column) bool {
		return c.Identity != "" && c.Default == q.NextValue()
	})
}

func dropSequences(s *Set, r *metastore.DropSequences) metastore.Answer {
	var dropping []catalog.SequenceID
	for _, q := range s.sequences.byID.Select(r.IDs, nil) {
		if s.sequences.isIdentity(q) {
			return metastore.Reject(sqlstate.New(sqlstate.DependentObjects, "cannot drop sequence %s because an identity column needs it", q.QualifiedName()).
				WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP IDENTITY."))
		}
		dropping = append(dropping, q.ID)
	}
	return outcome(s, s.drop(refsOf(sequenceKind, dropping...), r.Cascade))
}
