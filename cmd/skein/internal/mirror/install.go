package mirror

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/internal/base/sqllex"
)

// install moves the staged rows into a table, and leaves the transaction open. An existing table is emptied, altered
// and filled, so that it keeps its grants, policies, indexes and views.
func (s *session) install(ctx context.Context, e *entry, staged *stagedCopy, state tableState) error {
	t, name, staging := staged.table, s.target.nameOf(staged.table), quoted(staged.staging)
	err := s.target.begin(ctx)
	run := func(format string, args ...any) {
		if err == nil {
			err = s.target.exec(ctx, format, args...)
		}
	}
	if e.Table == nil {
		if staged.versions {
			run("ALTER TABLE %s %s", staging, join(versionColumns, ", ", func(_ int, c column) string { return "DROP COLUMN " + c.Name }))
		}
		if run("ALTER TABLE %s RENAME TO %s", staging, sqllex.QuoteName(t.Name)); err == nil {
			err = s.sortNewTable(ctx, e, t)
		}
	} else {
		if err == nil {
			err = s.target.checkOwned(ctx, []*entry{e})
		}
		if run("TRUNCATE %s", name); err == nil {
			err = s.target.alter(ctx, e.Table, t, true)
		}
		run("INSERT INTO %s (%s) SELECT %[2]s FROM %s", name, columnList(t.Columns), staging)
		run("DROP TABLE %s", staging)
	}
	if err != nil {
		return fmt.Errorf("installing the copy of %s: %w", t, err)
	}
	e.Table, e.State, e.AsOf, e.ReadOnly, e.Retained = t, state, staged.asOf, s.target.marker != "", nil
	s.warnOfColumns(e)
	return nil
}

// warnOfColumns logs the differences between a table and its source, and keeps them as the entry's detail.
func (s *session) warnOfColumns(e *entry) {
	warnings := e.Table.warnings()
	for _, warning := range warnings {
		s.warnf("%s: %s", e, warning)
	}
	e.Detail = strings.Join(warnings, "; ")
}

// recordIDs stores the ids of the tables that have no ownership marker.
func (t *store) recordIDs(ctx context.Context, entries []*entry) error {
	if t.marker != "" {
		return nil
	}
	ids, err := t.tableIDs(ctx)
	for _, e := range entries {
		e.Table.TargetID = ids[t.tableOf(e.Table)]
	}
	return err
}

// checkOwned fails if a user has replaced a table that has no marker. For marked tables, Skein itself makes that check.
func (t *store) checkOwned(ctx context.Context, entries []*entry) error {
	if t.marker != "" {
		return nil
	}
	ids, err := t.tableIDs(ctx)
	for _, e := range entries {
		if err == nil && ids[t.tableOf(e.Table)] != e.Table.TargetID {
			err = fmt.Errorf("%s was dropped, rewritten or replaced in Skein: %w", t.nameOf(e.Table), errRestart)
		}
	}
	return err
}

// successors maps the column names of an old definition to the new columns, matched by attnum. In an empty table, a
// dropped column also maps to a new column of the same name, unless that would reorder the columns of the same source
// table.
func successors(old, now *table, empty bool) map[string]*column {
	next := map[string]*column{}
	if old.OID == now.OID {
		for _, c := range old.Columns {
			if same := now.numbered(c.Number); same != nil {
				next[c.Name] = same
			}
		}
	}
	for i, c := range old.Columns {
		at := now.column(c.Name)
		if !empty || next[c.Name] != nil || at < 0 {
			continue
		}
		last := !slices.ContainsFunc(old.Columns[i:], func(later column) bool { return next[later.Name] != nil })
		if old.OID != now.OID || last && at == len(next) && old.numbered(now.Columns[at].Number) == nil {
			next[c.Name] = &now.Columns[at]
		}
	}
	return next
}

// alter changes a table in Skein from one definition to another. The key can change only in an empty table.
func (t *target) alter(ctx context.Context, old, now *table, empty bool) error {
	next := successors(old, now, empty)
	actions, err := columnActions(old, now, next, empty)
	if err != nil {
		return err
	}
	if !slices.EqualFunc(old.key(), now.key(), func(was, name string) bool { return next[was] != nil && next[was].Name == name }) {
		name := t.tableOf(now)
		keys, err := t.query(ctx, "SELECT constraint_name FROM information_schema.table_constraints WHERE table_schema = $1 AND table_name = $2 AND constraint_type = 'PRIMARY KEY'",
			parameters(name.Schema, name.Name))
		if err != nil {
			return err
		}
		var first []string
		for _, key := range keys {
			first = append(first, "DROP CONSTRAINT "+sqllex.QuoteName(key[0].text))
		}
		for _, column := range old.key() {
			first = append(first, "ALTER "+sqllex.QuoteName(column)+" DROP NOT NULL")
		}
		if actions = append(first, actions...); len(now.key()) > 0 {
			actions = append(actions, "ADD PRIMARY KEY ("+nameList(now.key())+")")
		}
	}
	for _, action := range actions {
		if err := t.exec(ctx, "ALTER TABLE %s %s", t.nameOf(now), action); err != nil {
			return fmt.Errorf("altering %s in Skein: %w", t.nameOf(now), withReaderHint(err))
		}
	}
	return nil
}

// columnActions returns the ALTER TABLE actions for the columns. Renames use temporary names, because two columns can
// swap names.
func columnActions(old, now *table, next map[string]*column, empty bool) ([]string, error) {
	var first, second, retyped, last []string
	if len(next) == 0 { // A table's only column cannot be dropped.
		first, last = []string{"ADD COLUMN _mirror_spare integer"}, []string{"DROP COLUMN _mirror_spare"}
	}
	kept := map[string]bool{}
	for i, was := range old.Columns {
		c := next[was.Name]
		if c == nil {
			first = append(first, "DROP COLUMN "+sqllex.QuoteName(was.Name))
			continue
		}
		name := sqllex.QuoteName(c.Name)
		kept[c.Name] = true
		if c.Name != was.Name {
			first = append(first, fmt.Sprintf("RENAME COLUMN %s TO _mirror_%d", sqllex.QuoteName(was.Name), i))
			second = append(second, fmt.Sprintf("RENAME COLUMN _mirror_%d TO %s", i, name))
		}
		if c.declaration() != was.declaration() {
			action := fmt.Sprintf("ALTER %s TYPE %s", name, c.declaration())
			if empty {
				action += fmt.Sprintf(" USING %s::text::%s", name, c.Target.Name)
			}
			retyped = append(retyped, action)
		}
	}
	if retyped != nil { // One statement rewrites the table, and binds its views, once.
		second = append(second, strings.Join(retyped, ", "))
	}
	for _, c := range now.Columns {
		name := sqllex.QuoteName(c.Name)
		switch action := fmt.Sprintf("ADD COLUMN %s %s", name, c.declaration()); {
		case kept[c.Name]:
		case c.Fill == nil:
			second = append(second, action)
		default:
			if err := c.check(now, *c.Fill); err != nil {
				return nil, err
			}
			second = append(second, action+" DEFAULT "+sqllex.QuoteString(*c.Fill), "ALTER "+name+" DROP DEFAULT")
		}
	}
	return slices.Concat(first, second, last), nil
}
