package backup

import (
	"cmp"
	"context"
	"fmt"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/sqlstate"
)

func sequenceOptions(o catalog.SequenceOptions) string {
	cycle := "NO CYCLE"
	if o.Cycle {
		cycle = "CYCLE"
	}
	return fmt.Sprintf("START WITH %d INCREMENT BY %d MINVALUE %d MAXVALUE %d CACHE %d %s", o.Start, o.Increment, o.Min, o.Max, o.Cache, cycle)
}

// namesake returns the target's sequence with the name of q, if neither comes or goes with a table.
func namesake(r *restore, q *metastore.SequenceState) *metastore.SequenceState {
	existing := r.target.SequenceNamed(r.sequenceSchema(q), q.Name)
	if existing == nil || r.placed[q.OwnerTable] != nil || r.clearing.replaced[existing.OwnerTable] != 0 {
		return nil
	}
	return existing
}

// stays reports whether the restored tables share the target's sequence of that name with others.
func (r *restore) stays(q *metastore.SequenceState) bool {
	existing := namesake(r, q)
	return existing != nil && (r.shared[q.ID] || existing.OwnerTable != 0 || len(r.outsideUsers.of(existing)) > 0)
}

// stagedSequence returns a sequence under the name that staged tables know it by.
func (r *restore) stagedSequence(q *metastore.SequenceState) *catalog.Sequence {
	staged := q.Sequence
	staged.Schema = r.sequenceSchema(q)
	if !r.stays(q) {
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

func (r *restore) addSequenceProperties(s *script, q *metastore.SequenceState) {
	name := qualified(r.stagedSequence(q).Schema, q.Name)
	s.add("SELECT setval(%s, %s, %t)", sqllex.QuoteString(name), sqllex.QuoteString(fmt.Sprint(q.Last)), q.Called)
	s.comment(q.Comment, "SEQUENCE %s", name)
	r.addACL(&r.grants, privilege.Sequence, name, "sequence "+q.QualifiedName(), nil, q.ACL)
}

// placeSequences moves the staged sequences that do not move with a table.
func (r *restore) placeSequences(ctx context.Context, p *steps) {
	for _, q := range r.sequences {
		if r.placed[q.OwnerTable] != nil || r.stays(q) {
			continue
		}
		var s script
		schema := r.sequenceSchema(q)
		if existing := namesake(r, q); existing != nil {
			name := qualified(schema, q.Name)
			// The plan has seen neither temporary tables nor those that were created during the restore.
			if p.run(ctx, "DROP SEQUENCE IF EXISTS "+name); len(p.left) == 1 && sqlstate.CodeOf(p.err) == sqlstate.DependentObjects {
				p.err, p.left = nil, nil
				s.add("ALTER SEQUENCE %s RENAME TO %s", name, r.clearing.newName("sequence "+existing.QualifiedName(), schema, q.Name, "old"))
			}
		}
		s.add("ALTER SEQUENCE %s SET SCHEMA %s", qualified(r.staging(schema), q.Name), sqllex.QuoteName(schema))
		p.run(ctx, s...)
	}
}

// advanceSequences keeps the sequences that stay from repeating a value of the restored tables. No rollback undoes
// that, so it is the last step before the commit.
func (r *restore) advanceSequences(ctx context.Context) error {
	var now *metastore.MetaSnapshot // Other sessions may have drawn values during the restore.
	for _, q := range r.sequences {
		if !r.stays(q) {
			continue
		}
		if now == nil {
			if err := r.inSession(ctx, func(c *client.Client) (err error) { now, err = dumpCatalog(ctx, c); return err }); err != nil {
				return err
			}
		}
		existing := cmp.Or(now.SequenceByID(namesake(r, q).ID), namesake(r, q))
		order := cmp.Compare(q.Last, existing.Last) * cmp.Compare(existing.Increment, 0)
		if behind := order > 0 || order == 0 && !existing.Called; behind && q.Called {
			name := sqllex.QuoteString(qualified(existing.Schema, existing.Name))
			if err := r.run(ctx, fmt.Sprintf("SELECT setval(%s, '%d')", name, q.Last)); err != nil {
				return err
			}
		} else if !r.shared[q.ID] {
			r.note("sequence %s keeps its position, because a table outside the backup uses it", q.QualifiedName())
		}
	}
	return nil
}
