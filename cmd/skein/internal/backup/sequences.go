package backup

import (
	"cmp"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

func sequenceOptions(o catalog.SequenceOptions) string {
	cycle := "NO CYCLE"
	if o.Cycle {
		cycle = "CYCLE"
	}
	return fmt.Sprintf("START WITH %d INCREMENT BY %d MINVALUE %d MAXVALUE %d CACHE %d %s", o.Start, o.Increment, o.Min, o.Max, o.Cache, cycle)
}

// stays reports whether the target has a sequence of that name which outlives the replaced tables.
func (r *restore) stays(q *metastore.SequenceState) bool {
	existing := r.target.SequenceNamed(r.sequenceSchema(q), q.Name)
	return existing != nil && r.placed[q.OwnerTable] == nil && !slices.ContainsFunc(r.old, func(t *catalog.Table) bool { return t.ID == existing.OwnerTable })
}

// stagedSequence returns a sequence under the name that staged tables know it by.
func (r *restore) stagedSequence(q *metastore.SequenceState) *catalog.Sequence {
	staged := q.Sequence
	if staged.Schema = r.sequenceSchema(q); !r.stays(q) {
		staged.Schema = r.staging(staged.Schema)
	}
	return &staged
}

// createSequence creates a staged sequence, and gives it to the staged column that owned it.
func (r *restore) createSequence(q *metastore.SequenceState) (s script) {
	name := qualified(r.stagedSequence(q).Schema, q.Name)
	s.add("CREATE SEQUENCE %s AS %s %s", name, q.TypeName(), sequenceOptions(q.SequenceOptions))
	if t := r.placed[q.OwnerTable]; t != nil {
		s.add("ALTER SEQUENCE %s OWNED BY %s.%s", name, r.stagedName(t), sqllex.QuoteName(t.Columns[t.ColumnByID(q.OwnerColumn)].Name))
	}
	return s
}

func (r *restore) addSequenceProperties(s *script, q *metastore.SequenceState, name string, existing *privilege.ACL) {
	s.add("SELECT setval(%s, %s, %t)", sqllex.QuoteString(name), sqllex.QuoteString(fmt.Sprint(q.Last)), q.Called)
	s.comment(q.Comment, "SEQUENCE %s", name)
	r.addACL(s, privilege.Sequence, name, "sequence "+q.QualifiedName(), existing, q.ACL)
}

// placeSequence moves a staged sequence that did not move with a table, or overwrites an existing one.
func (r *restore) placeSequence(q *metastore.SequenceState) (s script) {
	schema := r.sequenceSchema(q)
	switch name := qualified(schema, q.Name); {
	case r.placed[q.OwnerTable] != nil:
	case !r.stays(q):
		s.add("ALTER SEQUENCE %s SET SCHEMA %s", qualified(r.staging(schema), q.Name), sqllex.QuoteName(schema))
	case r.shared[q.ID] || r.usedOutside(q):
		// The sequence must not repeat a value in the restored tables or in the other tables.
		if now := r.target.SequenceNamed(schema, q.Name); q.Called && cmp.Compare(q.Last, now.Last) != -cmp.Compare(now.Increment, 0) {
			s.add("SELECT setval(%s, %s)", sqllex.QuoteString(name), sqllex.QuoteString(fmt.Sprint(q.Last)))
		} else if !r.shared[q.ID] {
			r.note("sequence %s keeps its position, because a table outside the backup uses it", q.QualifiedName())
		}
	default:
		s.add("ALTER SEQUENCE %s AS %s %s RESTART", name, q.TypeName(), sequenceOptions(q.SequenceOptions))
		r.addSequenceProperties(&s, q, name, r.target.SequenceNamed(schema, q.Name).ACL)
	}
	return s
}

// usedOutside reports whether a table that is not replaced takes defaults from a sequence.
func (r *restore) usedOutside(q *metastore.SequenceState) bool {
	return len(r.outsideUsers.of(q)) > 0
}
