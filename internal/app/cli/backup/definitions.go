package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/consensus"
	"skein/internal/privilege"
	"skein/sql/bind"
)

func ident(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

func qualified(schema, name string) string { return ident(schema) + "." + ident(name) }

func literal(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

func (s *script) comment(text, format string, args ...any) {
	if text != "" {
		s.add("COMMENT ON %s IS %s", fmt.Sprintf(format, args...), literal(text))
	}
}

// evaluation has the settings that stored SQL keeps from the session that defined it.
type evaluation struct {
	zone  string // "" is UTC
	rules catalog.NumericRules
}

// under adds a statement that defines stored SQL. It always sets the numeric rules, because
// the cluster may have others.
func (s *script) under(e evaluation, statement string) {
	s.add("SET %s = %s", catalog.NumericRulesSetting, literal(e.rules.String()))
	if e.zone == "" {
		*s = append(*s, statement)
	} else {
		*s = append(*s, "SET TIME ZONE "+literal(e.zone), statement, "RESET TIME ZONE")
	}
}

func sequenceOptions(o catalog.SequenceOptions) string {
	cycle := "NO CYCLE"
	if o.Cycle {
		cycle = "CYCLE"
	}
	return fmt.Sprintf("START WITH %d INCREMENT BY %d MINVALUE %d MAXVALUE %d CACHE %d %s", o.Start, o.Increment, o.Min, o.Max, o.Cache, cycle)
}

func (r *restore) stagedName(t *catalog.Table) string { return qualified(r.staging(t.Schema), t.Name) }

// staged returns a selected table under its staging name, and nil for any other.
func (r *restore) staged(id catalog.TableID) *catalog.Table {
	if r.placed[id] == nil {
		return nil
	}
	t := *r.placed[id]
	t.Schema = r.staging(t.Schema)
	return &t
}

// stays reports whether the target has a sequence of that name which outlives the replaced tables.
func (r *restore) stays(q *consensus.SequenceState) bool {
	existing := r.target.SequenceNamed(r.sequenceSchema(q), q.Name)
	return existing != nil && r.placed[q.OwnerTable] == nil && !slices.ContainsFunc(r.old, func(t *catalog.Table) bool { return t.ID == existing.OwnerTable })
}

// stagedSequence returns a sequence under the name that staged tables know it by.
func (r *restore) stagedSequence(q *consensus.SequenceState) *catalog.Sequence {
	staged := q.Sequence
	if staged.Schema = r.sequenceSchema(q); !r.stays(q) {
		staged.Schema = r.staging(staged.Schema)
	}
	return &staged
}

// owningColumn returns the selected table and the column that own a sequence, or nil.
func (r *restore) owningColumn(q *consensus.SequenceState) (*catalog.Table, *catalog.Column) {
	t := r.placed[q.OwnerTable]
	if t == nil {
		return nil, nil
	}
	return t, &t.Columns[t.ColumnByID(q.OwnerColumn)]
}

func (r *restore) isIdentity(q *consensus.SequenceState) bool {
	_, c := r.owningColumn(q)
	return c != nil && c.Identity != "" && c.Default == q.NextValue()
}

// addTables creates the staged sequences, and returns a script for each staged table.
// Constraints other than the primary key come after the rows.
func (r *restore) addTables(s *script) (tables []script) {
	var renames []string
	for _, q := range r.sequences {
		staged := r.stagedSequence(q)
		renames = append(renames, q.Reference(), staged.Reference())
		if !r.stays(q) && !r.isIdentity(q) {
			s.add("CREATE SEQUENCE %s AS %s %s", qualified(staged.Schema, q.Name), q.TypeName(), sequenceOptions(q.SequenceOptions))
		}
	}
	rename := strings.NewReplacer(renames...)
	var fewer []*catalog.Table
	for _, placed := range r.tables {
		t := r.staged(placed.ID)
		t.Columns, t.Checks, t.Indexes, t.ForeignKeys = slices.Clone(t.Columns), nil, nil, nil
		for i := range t.Columns {
			c := &t.Columns[i]
			c.Default, c.Identity, c.Sequence = rename.Replace(c.DeclaredDefault()), "", nil
		}
		// A small cluster had no choice of replicas, and a small target has none.
		if t.Replicas > len(r.target.Nodes) {
			fewer = append(fewer, placed)
		}
		if len(r.source.Nodes) < 3 || t.Replicas > len(r.target.Nodes) {
			t.Replicas = 0
		}
		tables = append(tables, createTable(t))
	}
	if fewer != nil {
		r.note("the cluster has %s, so these tables get fewer replicas than they had: %s", count(len(r.target.Nodes), "worker"), nameList(fewer))
	}
	return tables
}

// createTable creates a table whose defaults and generated columns each keep their
// evaluation. It changes t.
func createTable(t *catalog.Table) (s script) {
	var later script
	for i := range t.Columns {
		c := &t.Columns[i]
		alter := "ALTER TABLE " + qualified(t.Schema, t.Name) + " ALTER COLUMN " + ident(c.Name)
		switch e := (evaluation{c.Zone, c.NumericRules}); {
		case e == evaluation{}:
		case c.Generated != "":
			later.under(e, alter+" SET EXPRESSION AS ("+c.Generated+")")
			c.Generated = "NULL"
		case c.Default != "":
			later.under(e, alter+" SET DEFAULT "+c.Default)
			c.Default = ""
		}
	}
	s.under(evaluation{}, bind.FormatCreateTable(t))
	return append(s, later...)
}

// addConstraints completes the staged tables and sequences.
func (r *restore) addConstraints(s *script) {
	for _, t := range r.tables {
		name := r.stagedName(t)
		for _, check := range t.Checks {
			s.under(evaluation{check.Zone, check.NumericRules}, fmt.Sprintf("ALTER TABLE %s ADD CONSTRAINT %s %s", name, ident(check.Name), bind.FormatCheck(check)))
			s.comment(check.Comment, "CONSTRAINT %s ON %s", ident(check.Name), name)
		}
		var types []string
		for _, c := range t.Columns {
			if c.ArrowType != "" {
				types = append(types, fmt.Sprintf("ALTER COLUMN %s SET (arrow_type = %s)", ident(c.Name), literal(c.ArrowType)))
			}
		}
		if types != nil {
			s.add("ALTER TABLE %s %s", name, strings.Join(types, ", "))
		}
		for _, x := range t.Indexes {
			r.addIndex(s, t, x)
		}
		s.comment(t.KeyComment, "CONSTRAINT %s ON %s", ident(t.PrimaryKeyName()), name)
		r.addRelationProperties(s, t, name)
	}
	for _, t := range r.tables {
		for _, key := range t.ForeignKeys {
			if parent := r.staged(cmp.Or(key.Parent, t.ID)); parent != nil {
				addForeignKey(s, catalog.Reference{Key: key, Child: r.staged(t.ID), Parent: parent})
			}
		}
	}
	for _, q := range r.sequences {
		if r.stays(q) {
			continue
		}
		name := qualified(r.stagedSequence(q).Schema, q.Name)
		if t, c := r.owningColumn(q); r.isIdentity(q) {
			s.add("ALTER TABLE %s ALTER COLUMN %s ADD GENERATED %s AS IDENTITY (SEQUENCE NAME %s %s)",
				r.stagedName(t), ident(c.Name), c.Identity, ident(q.Name), sequenceOptions(q.SequenceOptions))
		} else if t != nil {
			s.add("ALTER SEQUENCE %s OWNED BY %s.%s", name, r.stagedName(t), ident(c.Name))
		}
		r.addSequenceProperties(s, q, name, nil)
	}
}

func (r *restore) addIndex(s *script, t *catalog.Table, x catalog.Index) {
	var columns []string
	for _, at := range t.Ordinals(x.Columns) {
		columns = append(columns, ident(t.Columns[at].Name))
	}
	name, list := r.stagedName(t), strings.Join(columns, ", ")
	switch {
	case x.NotValid:
		r.note("unique index %q of table %s was still being built, and is left out", x.Name, t.QualifiedName())
		return
	case x.Constraint:
		s.add("ALTER TABLE %s ADD CONSTRAINT %s UNIQUE (%s)", name, ident(x.Name), list)
	case x.Unique:
		s.add("CREATE UNIQUE INDEX %s ON %s (%s)", ident(x.Name), name, list)
	default:
		s.add("CREATE INDEX %s ON %s (%s)", ident(x.Name), name, list)
	}
	s.comment(x.Comment, "CONSTRAINT %s ON %s", ident(x.Name), name)
}

func addForeignKey(s *script, k catalog.Reference) {
	child := qualified(k.Child.Schema, k.Child.Name)
	s.add("ALTER TABLE %s ADD CONSTRAINT %s %s", child, ident(k.Key.Name), bind.FormatForeignKey(k))
	s.comment(k.Key.Comment, "CONSTRAINT %s ON %s", ident(k.Key.Name), child)
}

func (r *restore) addRelationProperties(s *script, t *catalog.Table, name string) {
	s.comment(t.Comment, "%s %s", t.Kind(), name)
	for _, c := range t.Columns {
		s.comment(c.Comment, "COLUMN %s.%s", name, ident(c.Name))
	}
	r.addACL(s, privilege.Table, name, string(t.Kind())+" "+t.QualifiedName(), nil, t.ACL)
}

func (r *restore) addSequenceProperties(s *script, q *consensus.SequenceState, name string, existing *privilege.ACL) {
	s.add("SELECT setval(%s, %s, %t)", literal(name), literal(fmt.Sprint(q.Last)), q.Called)
	s.comment(q.Comment, "SEQUENCE %s", name)
	r.addACL(s, privilege.Sequence, name, "sequence "+q.QualifiedName(), existing, q.ACL)
}

// placeSequence moves a staged sequence that no table has taken along, or overwrites an existing one.
func (r *restore) placeSequence(q *consensus.SequenceState) (s script) {
	schema := r.sequenceSchema(q)
	switch name := qualified(schema, q.Name); {
	case r.placed[q.OwnerTable] != nil:
	case !r.stays(q):
		s.add("ALTER SEQUENCE %s SET SCHEMA %s", qualified(r.staging(schema), q.Name), ident(schema))
	case r.shared[q.ID] || r.usedOutside(q):
		// It must not repeat a value of the restored tables, nor one of the others.
		if now := r.target.SequenceNamed(schema, q.Name); q.Called && cmp.Compare(q.Last, now.Last) != -cmp.Compare(now.Increment, 0) {
			s.add("SELECT setval(%s, %s)", literal(name), literal(fmt.Sprint(q.Last)))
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
func (r *restore) usedOutside(q *consensus.SequenceState) bool {
	return slices.ContainsFunc(r.target.Tables, func(t *catalog.Table) bool { return !slices.Contains(r.old, t) && usesSequence(t, q) })
}

// outsideForeignKeys adds the foreign keys whose parents are not restored.
func (r *restore) outsideForeignKeys() (scripts []script) {
	for _, t := range r.tables {
		for _, key := range t.ForeignKeys {
			if key.Parent == 0 || r.placed[key.Parent] != nil {
				continue
			}
			parent := r.source.Relation(key.Parent)
			if r.Into != "" || relationNamed(r.target, parent.Schema, parent.Name) == nil {
				r.note("foreign key %q of table %s is left out, because table %s is not restored with it", key.Name, t.QualifiedName(), parent.QualifiedName())
				continue
			}
			var s script
			addForeignKey(&s, catalog.Reference{Key: key, Child: t, Parent: parent})
			scripts = append(scripts, s)
		}
	}
	return scripts
}

// createViews creates the views. Materialized ones stay empty.
func (r *restore) createViews() (scripts []script) {
	for _, v := range r.views {
		create := bind.FormatCreateView(v, r.relation)
		if v.View.Materialized {
			create += " WITH NO DATA"
		}
		var s script
		s.under(evaluation{rules: v.View.NumericRules}, create)
		r.addRelationProperties(&s, v, qualified(v.Schema, v.Name))
		scripts = append(scripts, s)
	}
	return scripts
}

// refreshViews fills the materialized views. It must follow all owners and grants, because a
// refresh reads with the privileges of the view's owner.
func (r *restore) refreshViews() (scripts []script) {
	for _, v := range r.views {
		if v.View.Materialized && !v.View.Unpopulated {
			scripts = append(scripts, script{"REFRESH MATERIALIZED VIEW " + qualified(v.Schema, v.Name)})
		}
	}
	return scripts
}
