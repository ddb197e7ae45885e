package compiler

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// guardedRead is a historical read of a table, with its namesakes at the time of binding. A namesake is a table that
// has since taken the name. See metastore.Namesakes.
type guardedRead struct {
	metastore.HistoricalRead
	namesakes []*catalog.Table
	// withheld has the ids of the columns that are hidden because the role may not read the matching column of a
	// namesake.
	withheld []int
}

// requireNamesakes checks the current privileges on the tables that have taken the name of a historical table, and
// records them with the statement.
func (c historyCatalog) requireNamesakes(meta *metastore.MetaSnapshot, past *catalog.Table, schema, name string) error {
	a := meta.AccessOf(c.in.Role)
	if a.Superuser {
		return nil
	}
	read := guardedRead{HistoricalRead: metastore.HistoricalRead{Table: past.ID, Schema: schema, Name: name, At: past.AsOf}}
	read.namesakes = metastore.Namesakes(meta, a, read.HistoricalRead)
	stored, ok := meta.Stored(past.ID)
	if !ok {
		return nil // requirePast has reported the missing table.
	}
	last, dropped := metastore.LastOfLineage(meta, stored)
	var needs []privilege.Need
	for _, t := range read.namesakes {
		if a.Owns(last.ACL) { // The owner could restore the table anyway.
			break
		}
		need := privilege.Need{Object: privilege.Object{Kind: privilege.Table, ID: uint64(t.ID)}, Privileges: privilege.Select, Role: c.in.Role, Past: true}
		need.OnColumns = !a.Reads(t)
		if need.OnColumns {
			var readable []int
			readable, read.withheld = matchColumns(a, past, stored, t, read.withheld)
			need.Columns = access.WithColumns("", t, readable)
		}
		if dropped && t.Kind() == catalog.KindView && !a.Owns(t.ACL) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for the history of table %s", past.QualifiedName()).
				WithDetail("The view %s has taken its name, and may hide some of its data.", t.QualifiedName()).WithHint("The table's owner can copy its rows with CREATE TABLE AS.")
		}
		needs = append(needs, need, privilege.Need{Object: privilege.Object{Kind: privilege.Schema, Name: t.Schema}, Privileges: privilege.Usage, Role: c.in.Role})
	}
	c.sources.needs, c.sources.past.guarded = append(c.sources.needs, needs...), append(c.sources.past.guarded, read)
	return meta.CheckNeeds(needs)
}

// matchColumns applies the column grants of a namesake to a historical table. A column needs a grant both under the
// name that it had at that time and under its latest name. The first result has the ordinals of the granted columns in
// the namesake. The second is withheld plus the ids of the remaining columns.
func matchColumns(a metastore.Access, past, stored, namesake *catalog.Table, withheld []int) (readable, _ []int) {
	for i := range past.Columns {
		then := namesake.Column(past.Columns[i].Name)
		last := then
		if at := stored.ColumnByID(past.ColumnID(i)); at >= 0 {
			last = namesake.Column(stored.Columns[at].Name)
		}
		if then >= 0 && last >= 0 && a.ReadsColumn(namesake, then) && a.ReadsColumn(namesake, last) {
			readable = append(readable, then, last)
		} else {
			withheld = append(withheld, past.ColumnID(i))
		}
	}
	return readable, withheld
}

// withholds reports whether a namesake hides the column with an ordinal from the role.
func (p *historicalReads) withholds(past *catalog.Table, ordinal int) bool {
	return slices.ContainsFunc(p.guarded, func(r guardedRead) bool {
		return r.Table == past.ID && slices.Contains(r.withheld, past.ColumnID(ordinal))
	})
}

func (c accessCatalog) Namesakes(past *catalog.Table) (list []*catalog.Table) {
	for _, r := range c.sources.past.guarded {
		for _, t := range r.namesakes {
			if r.Table == past.ID && t.View == nil && !slices.ContainsFunc(list, func(known *catalog.Table) bool { return known.ID == t.ID }) {
				list = append(list, t.At(past.AsOf))
			}
		}
	}
	return list
}

// checkNewNamesakes fails if, since the binding, a historical table has gained a namesake that the role may not read in
// full.
func (st *Statement) checkNewNamesakes(meta *metastore.MetaSnapshot) error {
	for _, r := range st.reads.past.guarded {
		a := meta.AccessOf(st.Scope.Role)
		for _, t := range metastore.Namesakes(meta, a, r.HistoricalRead) {
			known := slices.ContainsFunc(r.namesakes, func(old *catalog.Table) bool { return old.ID == t.ID })
			if !known && (!a.Reads(t) || a.HidesRows(t) || t.Kind() == catalog.KindView && !a.Owns(t.ACL)) {
				return sqlstate.New(sqlstate.InsufficientPrivilege, "the access to the history of %s %w", t.QualifiedName(), metastore.ErrPoliciesChanged).WithHint("Run the query again.")
			}
		}
	}
	return nil
}
