package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// selection is the objects that a restore creates. Tables and views are copies that have the
// schema they are restored into.
type selection struct {
	source *metastore.MetaSnapshot
	tables []*catalog.Table
	views  []*catalog.Table // also materialized ones, each after those that it reads
	// objects are the backup's own functions and types, each after those that it uses.
	objects []*catalog.Object
	// substitutes are the target's objects that are used instead of the backup's.
	substitutes map[catalog.ObjectID]*catalog.Object
	// queries are the views, functions and domains, each after those that it needs.
	queries []catalog.TableID
	// sequences are the backup's own. See sequenceSchema.
	sequences []*metastore.SequenceState
	placed    map[catalog.TableID]*catalog.Table
	// shared are the sequences that only a default of a selected table names.
	shared map[catalog.SequenceID]bool
	// orphaned are the sequences of tables that were chosen, but are left out.
	orphaned map[catalog.SequenceID]bool
	into     string
}

// selectObjects selects what the options name, with the functions and types that it needs, or
// everything. It omits what is excluded or skipped.
func (r *restore) selectObjects() (*selection, error) {
	source, o := r.manifest.Catalog, r.Options
	s := &selection{source: source, placed: map[catalog.TableID]*catalog.Table{}, shared: map[catalog.SequenceID]bool{}, orphaned: map[catalog.SequenceID]bool{}, into: o.Into}
	chosen := slices.Concat(source.Tables, source.Views)
	if len(o.Tables) > 0 {
		chosen = nil
		for _, name := range o.Tables {
			t := relationNamed(source, cmp.Or(name.Schema, catalog.DefaultSchema), name.Name)
			if t == nil {
				return nil, notInBackup(source, name)
			}
			chosen = append(chosen, t)
		}
	}
	s.substitutes = map[catalog.ObjectID]*catalog.Object{}
	seen, isChosen := map[catalog.TableID]bool{}, map[catalog.TableID]bool{}
	for _, t := range chosen {
		isChosen[t.ID] = true
	}
	var place func(catalog.TableID)
	place = func(id catalog.TableID) {
		t, object := source.Relation(id), source.Object(catalog.ObjectID(id))
		if seen[id] || object == nil && !isChosen[id] || r.excluded[id] || r.skipped[id] != "" {
			return
		}
		seen[id] = true
		if object != nil {
			s.substitutes[object.ID] = r.substitute(object)
			if s.substitutes[object.ID] != nil {
				return
			}
		}
		for _, needed := range needs(source, id) {
			place(needed)
		}
		if object != nil {
			s.objects = append(s.objects, object)
			if object.Enum == nil {
				s.queries = append(s.queries, id)
			}
			for _, member := range catalog.ExtensionMembers(source.Objects, object.ExtensionName()) {
				place(catalog.TableID(member.ID))
			}
			return
		}
		placed := *t
		placed.Schema, s.placed[id] = cmp.Or(o.Into, t.Schema), &placed
		if t.View == nil {
			s.tables = append(s.tables, &placed)
		} else {
			s.views, s.queries = append(s.views, &placed), append(s.queries, id)
		}
	}
	for _, t := range chosen {
		place(t.ID)
	}
	for _, t := range s.tables { // They come last, because they may read the views of their table.
		for _, needed := range append(policyNeeds(t), defaultNeeds(t)...) {
			place(needed)
		}
	}
	for _, object := range source.Objects {
		if len(o.Tables) == 0 || r.creates[object.ID] {
			place(catalog.TableID(object.ID))
		}
	}
	users := findSequenceUsers(s.tables)
	for _, q := range source.Sequences {
		if own := len(o.Tables) == 0 && q.OwnerTable == 0 || s.placed[q.OwnerTable] != nil; own || len(users.of(q)) > 0 {
			s.sequences, s.shared[q.ID] = append(s.sequences, q), !own
			s.orphaned[q.ID] = !own && isChosen[q.OwnerTable]
		}
	}
	return s, checkNames(s)
}

// checkNames fails if --into gives one name to two members of a selection.
func checkNames(s *selection) (err error) {
	if s.into == "" {
		return nil
	}
	taken := map[string]string{}
	claim := func(code sqlstate.Code, name, original string) {
		if other, ok := taken[name]; ok && err == nil {
			err = sqlstate.New(code, "nothing was restored, because %s and %s would get the same name", other, original).
				WithHint("Restore them into different schemas, or leave out --into.")
		}
		taken[name] = original
	}
	for _, t := range slices.Concat(s.tables, s.views) {
		claim(sqlstate.DuplicateTable, qualified(t.Schema, t.Name), s.source.Relation(t.ID).QualifiedName())
	}
	for _, q := range s.sequences {
		claim(sqlstate.DuplicateTable, qualified(s.sequenceSchema(q), q.Name), q.QualifiedName())
	}
	for _, o := range s.objects {
		moved := *o
		moved.Schema = s.into
		claim(sqlstate.DuplicateObject, moved.String(), o.String())
	}
	return err
}

// notInBackup returns the error for an unknown name. Its hint prefers tables with a similar name.
func notInBackup(source *metastore.MetaSnapshot, name client.Table) error {
	known := slices.Concat(source.Tables, source.Views)
	if similar := slices.DeleteFunc(slices.Clone(known), func(t *catalog.Table) bool { return !strings.EqualFold(t.Name, name.Name) }); len(similar) > 0 {
		known = similar
	}
	return sqlstate.New(sqlstate.UndefinedTable, "the backup has no table or view %s.%s", catalog.QuoteIdent(cmp.Or(name.Schema, catalog.DefaultSchema)), catalog.QuoteIdent(name.Name)).
		WithHint("It has %s.", nameList(known))
}

// stored returns the selected relations that have rows.
func (s *selection) stored() []*catalog.Table {
	return slices.DeleteFunc(slices.Concat(s.tables, s.views), func(t *catalog.Table) bool { return t.Kind() == catalog.KindView })
}

// sequenceSchema returns the schema that a sequence is restored into.
func (s *selection) sequenceSchema(q *metastore.SequenceState) string {
	if s.placed[q.OwnerTable] != nil || s.orphaned[q.ID] {
		return cmp.Or(s.into, q.Schema)
	}
	return q.Schema
}

func relationNamed(c *metastore.MetaSnapshot, schema, name string) *catalog.Table {
	t, _ := c.TableNamed(schema, name)
	v, _ := c.ViewNamed(schema, name)
	return cmp.Or(t, v)
}

// described names a relation for messages, as in "view public.v".
func described(t *catalog.Table) string { return string(t.Kind()) + " " + t.QualifiedName() }

// nameList names the first relations of a list.
func nameList(relations []*catalog.Table) string {
	var names []string
	for _, t := range relations {
		names = append(names, t.QualifiedName())
	}
	return firstNames(names)
}

func firstNames(names []string) string {
	const shown = 10
	if len(names) > shown {
		return fmt.Sprintf("%s, %d more", strings.Join(names[:shown], ", "), len(names)-shown)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}
