package mirror

import (
	"cmp"
	"fmt"
	"slices"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// prepare leaves out the excluded columns of a described table, and chooses the types of the others.
// It fails if the table cannot be mirrored.
func (s *session) prepare(e *entry, t *table) error {
	want := s.target.state.Selection
	t.Restricted = s.source.Version >= 15_00_00 && want.Publication == "" && slices.ContainsFunc(e.Marks, func(m mark) bool {
		return slices.Contains(want.Exclude, m.Flag) && t.numbered(m.Number) == nil && t.column(m.Name) < 0
	})
	var kept []column
	for _, c := range t.Columns {
		unlisted := func(p part) bool { return p.Listed && !p.sends(c.Name) }
		if e.flagged(want.Exclude, t, &c) || want.Publication != "" && slices.ContainsFunc(t.senders(), unlisted) {
			t.Omitted = append(t.Omitted, c)
			continue
		}
		c.Target = sqlType{Name: "text"}
		if !e.flagged(want.Text, t, &c) {
			c.Target = typeOf(t, &c, want, s.target.state.NativeTypes)
		}
		kept = append(kept, c)
	}
	t.Schema, t.Name, t.Columns = e.Source.Schema, e.Source.Name, kept
	if err := cmp.Or(t.checkNames(), t.checkCopyable()); err != nil {
		return err
	}
	if want.Once {
		if slices.ContainsFunc(t.Omitted, func(c column) bool { return t.inKey(c.Name) }) {
			t.PrimaryKey, t.IdentityIndex = nil, nil
		}
		return nil
	}
	computed := slices.ContainsFunc(t.Columns, func(c column) bool { return !c.sendable(s.source.sendsGenerated) })
	if t.Untrusted && computed && e.discovered() && !slices.Contains(want.Tables, e.String()) {
		return t.refuse("its generated columns would make the mirror run its owner's functions as a superuser").WithHint("Use another user, or name the table in --tables.")
	}
	if err := t.checkFollowable(s.source.Version, s.source.sendsGenerated); err != nil || want.Publication == "" {
		return err
	}
	if problem := t.publicationProblem(); problem != "" {
		return t.refuse("the publication %s %s", sqllex.QuoteName(want.Publication), problem).WithHint("Alter the publication in PostgreSQL.")
	}
	return nil
}

func (t *table) refuse(why string, args ...any) *sqlstate.Error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot mirror %s: %s", t, fmt.Sprintf(why, args...))
}

func (t *table) checkCopyable() error {
	switch {
	case t.Kind != "r" && t.Kind != "p":
		return t.refuse("it is not a table")
	case t.Kind == "r" && len(t.Parts) > 1:
		return t.refuse("other tables inherit from it")
	case len(t.Columns) == 0:
		return t.refuse("it has no columns")
	}
	for _, omitted := range t.Omitted {
		for _, c := range t.Columns {
			if slices.Contains(c.Inputs, omitted.Number) {
				return t.refuse("column %s is generated from the excluded column %s", sqllex.QuoteName(c.Name), sqllex.QuoteName(omitted.Name)).WithHint("Exclude it too.")
			}
		}
	}
	return nil
}

// checkFollowable refuses a table whose changes the stream would omit, and one whose publication
// would make PostgreSQL refuse UPDATE and DELETE.
func (t *table) checkFollowable(version int, sendsGenerated bool) error {
	if t.Kind == "p" && len(t.PrimaryKey) == 0 {
		return t.refuse("it is partitioned and has no immediate primary key, so a new partition would have no replica identity").
			WithHint("Add a primary key, or mirror its partitions.")
	}
	needsList := t.needsColumnList(sendsGenerated)
	if needsList && version < 15_00_00 {
		return t.refuse("--exclude-columns needs PostgreSQL 15, because an older one sends all columns").WithHint("Upgrade PostgreSQL, or only copy with --once.")
	}
	for _, p := range t.leaves() {
		if p.Kind != "r" || p.Persistence != "p" {
			return t.refuse("%s is unlogged, temporary or foreign, so its changes are not in the WAL", p.Name)
		}
		if p.Identity != "f" && (p.Identity != "d" || len(t.PrimaryKey) == 0) && (p.Identity != "i" || len(t.IdentityIndex) == 0) {
			return t.refuse("%s has no usable replica identity, and PostgreSQL refuses UPDATE and DELETE on such a table while it is published", p.Name).
				WithHint("Add a primary key, or run in PostgreSQL: ALTER TABLE %s REPLICA IDENTITY FULL.", p.Name)
		}
		if needsList && p.Identity == "f" {
			return t.refuse("%s has REPLICA IDENTITY FULL, so an excluded column is part of its replica identity", p.Name).WithHint("Use its primary key or a unique index as the identity.")
		}
		for _, c := range slices.Concat(t.Columns, t.Omitted) {
			// From version 18, PostgreSQL counts generated columns in a full identity.
			if !c.sendable(sendsGenerated) && (slices.Contains(t.identity(), c.Name) || p.Identity == "f" && version >= 18_00_00) {
				return t.refuse("the generated column %s is part of its replica identity", sqllex.QuoteName(c.Name))
			}
		}
	}
	for _, c := range t.Omitted {
		if t.inKey(c.Name) {
			return t.refuse("the excluded column %s is part of its key or replica identity", sqllex.QuoteName(c.Name))
		}
	}
	return nil
}

// sendable reports whether a publication without a column list sends the column.
func (c *column) sendable(sendsGenerated bool) bool {
	return c.Generated == "" || c.Generated == "s" && sendsGenerated
}

func (t *table) needsColumnList(sendsGenerated bool) bool {
	return t.Restricted || slices.ContainsFunc(t.Omitted, func(c column) bool { return c.sendable(sendsGenerated) })
}

// disclosed returns an excluded column that the publication sends, or "".
func (t *table) disclosed() string {
	for _, c := range t.Omitted {
		if slices.ContainsFunc(t.senders(), func(p part) bool { return p.Published != "" && p.sends(c.Name) }) {
			return c.Name
		}
	}
	return ""
}

// publicationProblem says why the stream does not have exactly the table's columns, or returns "".
func (t *table) publicationProblem() string {
	if name := t.disclosed(); name != "" {
		return "sends the excluded column " + sqllex.QuoteName(name)
	}
	if t.ViaRoot && t.root().Inherited {
		return "sends its changes as those of its parent"
	}
	for _, p := range t.senders() {
		if problem := t.omission(p); problem != "" {
			return problem
		}
	}
	return ""
}

// omission says what the publication omits of a part, or returns "".
func (t *table) omission(p part) string {
	if p.Published == "" {
		return "does not publish all changes of " + p.Name
	}
	for _, c := range t.Columns {
		if p.Listed && c.Generated == "" && !p.sends(c.Name) {
			return "lacks the column " + sqllex.QuoteName(c.Name)
		}
	}
	return ""
}
