package backup

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

func usesColumnGrants(c *metastore.MetaSnapshot) bool {
	return slices.ContainsFunc(slices.Concat(c.Tables, c.Views), func(t *catalog.Table) bool { return len(t.ACL.ColumnGrants()) > 0 })
}

// addColumnGrants restores a relation's column grants. Its table-level grants must be restored first.
func addColumnGrants(r *restore, s *script, name string, t *catalog.Table) {
	if len(t.ACL.ColumnGrants()) == 0 {
		return
	}
	// The restored ACL so far tells which grantors have their options.
	restored := &privilege.ACL{Owner: t.ACL.Owner, Grants: slices.DeleteFunc(slices.Clone(t.ACL.Grants), func(g privilege.Grant) bool { return !r.hasRole(g.Grantee) })}
	pending := slices.DeleteFunc(slices.Clone(t.ACL.Columns), func(g privilege.ColumnGrant) bool { return t.ColumnByID(g.Column) < 0 })
	for before := 0; before != len(pending); {
		before = len(pending)
		var ready []privilege.ColumnGrant
		pending = slices.DeleteFunc(pending, func(g privilege.ColumnGrant) bool {
			_, may := (&privilege.Policy{}).Actor(g.Grantor, false).Grantor(privilege.Table, restored.ForColumn(g.Column), g.Privileges)
			if may = may && r.hasRole(g.Grantee); may {
				ready = append(ready, g)
			}
			return may
		})
		restored, _ = restored.WithColumns(ready...) // This cannot exceed the limit, because the table had these grants.
		for _, same := range byGrant(t, ready) {
			by := ""
			if same.Grantor != t.ACL.Owner {
				by = " GRANTED BY " + roleIdent(same.Grantor)
			}
			addGrant(s, "", "TABLE "+name, same.Grant, by, same.columns...)
		}
	}
	for _, same := range byGrant(t, pending) {
		r.note("the grant of %s (%s) on %s to %q is left out, because a role is missing", same.Privileges, strings.Join(same.columns, ", "), described(t), same.Grantee)
	}
}

// sharedGrant is a grant with the quoted names of all columns that have it.
type sharedGrant struct {
	privilege.Grant
	columns []string
}

// byGrant joins the equal grants on different columns, because each statement stores the whole table again.
func byGrant(t *catalog.Table, grants []privilege.ColumnGrant) (list []sharedGrant) {
	places := map[privilege.Grant]int{}
	for _, g := range grants {
		at, known := places[g.Grant]
		if !known {
			at, places[g.Grant], list = len(list), len(list), append(list, sharedGrant{Grant: g.Grant})
		}
		list[at].columns = append(list[at].columns, sqllex.QuoteName(t.Columns[t.ColumnByID(g.Column)].Name))
	}
	return list
}
