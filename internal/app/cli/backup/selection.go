package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/consensus"
	"skein/internal/app/cli/client"
	"skein/sqlstate"
)

// selection is the objects that a restore creates. Tables and views are copies that have the
// schema they are restored into.
type selection struct {
	source *consensus.MetaSnapshot
	tables []*catalog.Table
	views  []*catalog.Table // also materialized ones, each after those that it reads
	// sequences are the backup's own. See sequenceSchema.
	sequences []*consensus.SequenceState
	placed    map[catalog.TableID]*catalog.Table
	// shared are the sequences that only a default of a selected table names.
	shared map[catalog.SequenceID]bool
}

func selectObjects(source *consensus.MetaSnapshot, o Options) (*selection, error) {
	s := &selection{source: source, placed: map[catalog.TableID]*catalog.Table{}, shared: map[catalog.SequenceID]bool{}}
	chosen := slices.Concat(source.Tables, source.Views)
	if len(o.Tables) > 0 {
		chosen = nil
		for _, name := range o.Tables {
			t := relationNamed(source, cmp.Or(name.Schema, catalog.DefaultSchema), name.Name)
			if t == nil {
				return nil, notInBackup(source, name)
			}
			if i := slices.IndexFunc(chosen, func(c *catalog.Table) bool { return c != t && c.Name == t.Name }); i >= 0 && o.Into != "" {
				return nil, sqlstate.New(sqlstate.DuplicateTable, "nothing was restored, because %s and %s would get the same name", chosen[i].QualifiedName(), t.QualifiedName()).
					WithHint("Restore them into different schemas.")
			}
			chosen = append(chosen, t)
		}
	}
	var place func(*catalog.Table)
	place = func(t *catalog.Table) {
		if !slices.Contains(chosen, t) || s.placed[t.ID] != nil {
			return
		}
		placed := *t
		placed.Schema, s.placed[t.ID] = cmp.Or(o.Into, t.Schema), &placed
		if t.View == nil {
			s.tables = append(s.tables, &placed)
			return
		}
		for _, read := range t.View.Sources {
			place(source.Relation(read.Table))
		}
		s.views = append(s.views, &placed)
	}
	for _, t := range chosen {
		place(t)
	}
	for _, q := range source.Sequences {
		uses := func(t *catalog.Table) bool { return usesSequence(t, q) }
		if own := len(o.Tables) == 0 || s.placed[q.OwnerTable] != nil; own || slices.ContainsFunc(s.tables, uses) {
			s.sequences, s.shared[q.ID] = append(s.sequences, q), !own
		}
	}
	return s, nil
}

// notInBackup returns the error for an unknown name. Its hint prefers tables with a similar name.
func notInBackup(source *consensus.MetaSnapshot, name client.Table) error {
	known := slices.Concat(source.Tables, source.Views)
	if similar := slices.DeleteFunc(slices.Clone(known), func(t *catalog.Table) bool { return !strings.EqualFold(t.Name, name.Name) }); len(similar) > 0 {
		known = similar
	}
	return sqlstate.New(sqlstate.UndefinedTable, "the backup has no table or view %s.%s", catalog.QuoteIdent(cmp.Or(name.Schema, catalog.DefaultSchema)), catalog.QuoteIdent(name.Name)).
		WithHint("It has %s.", nameList(known))
}

// checkViewSources fails if a view reads a relation that neither the selection nor the target has.
func (s *selection) checkViewSources(target *consensus.MetaSnapshot) error {
	for _, v := range s.views {
		for _, read := range v.View.Sources {
			if t := s.source.Relation(read.Table); t != nil && s.placed[t.ID] == nil && relationNamed(target, t.Schema, t.Name) == nil {
				return sqlstate.New(sqlstate.UndefinedTable, "nothing was restored, because %s %s reads %s, which the cluster lacks", v.Kind(), v.QualifiedName(), t.QualifiedName()).
					WithHint("Name that with --table too.")
			}
		}
	}
	return nil
}

func usesSequence(t *catalog.Table, q *consensus.SequenceState) bool {
	return slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return strings.Contains(c.Default, q.Reference()) })
}

// relation returns a table or view of the backup under the name that it has after the restore.
func (s *selection) relation(id catalog.TableID) *catalog.Table {
	return cmp.Or(s.placed[id], s.source.Relation(id))
}

// sequenceSchema returns the schema that a sequence is restored into.
func (s *selection) sequenceSchema(q *consensus.SequenceState) string {
	if t := s.placed[q.OwnerTable]; t != nil {
		return t.Schema
	}
	return q.Schema
}

// replaced returns what the target has under the names of the selection. It fails if that may
// not be dropped.
func (s *selection) replaced(target *consensus.MetaSnapshot, o Options) (old []*catalog.Table, _ error) {
	for _, t := range slices.Concat(s.tables, s.views) {
		if existing := relationNamed(target, t.Schema, t.Name); existing != nil {
			old = append(old, existing)
		}
	}
	taken := slices.Clone(old)
	for _, q := range s.sequences {
		if schema := s.sequenceSchema(q); !s.shared[q.ID] && target.SequenceNamed(schema, q.Name) != nil {
			taken = append(taken, &catalog.Table{Schema: schema, Name: q.Name})
		}
	}
	if len(taken) > 0 && !o.Replace {
		return nil, sqlstate.New(sqlstate.DuplicateTable, "nothing was restored, because the cluster already has %s", nameList(taken)).
			WithHint("Overwrite with --replace, or restore single tables beside them with --table and --into.")
	}
	isOld := func(id catalog.TableID) bool {
		return slices.ContainsFunc(old, func(t *catalog.Table) bool { return t.ID == id })
	}
	dependents := slices.DeleteFunc(slices.Concat(target.Tables, target.Views), func(t *catalog.Table) bool {
		reads := t.View != nil && slices.ContainsFunc(t.View.Sources, func(v catalog.ViewSource) bool { return isOld(v.Table) })
		references := slices.ContainsFunc(t.ForeignKeys, func(k catalog.ForeignKey) bool { return isOld(k.Parent) })
		return isOld(t.ID) || !reads && !references
	})
	if len(dependents) > 0 {
		return nil, sqlstate.New(sqlstate.DependentObjects, "nothing was restored, because what would be replaced is used by %s", nameList(dependents)).
			WithHint("Restore those too, drop their dependency, or restore beside them with --table and --into.")
	}
	return old, nil
}

func relationNamed(c *consensus.MetaSnapshot, schema, name string) *catalog.Table {
	t, _ := c.TableNamed(schema, name)
	v, _ := c.ViewNamed(schema, name)
	return cmp.Or(t, v)
}

// nameList names the first relations of a list.
func nameList(relations []*catalog.Table) string {
	const shown = 10
	var names []string
	for _, t := range relations[:min(len(relations), shown)] {
		names = append(names, t.QualifiedName())
	}
	if more := len(relations) - shown; more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}
