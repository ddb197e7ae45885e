package definitions

import (
	"fmt"

	"skein/catalog"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// grantOnColumns returns the ACL of a relation with the change's Columns granted or revoked.
func grantOnColumns(s *Set, actor privilege.Actor, c *privilege.Change, o entry) (*privilege.ACL, *sqlstate.Error) {
	if err := access.CheckColumnGate(s.host.Compatibility()); err != nil {
		return nil, err
	}
	t := s.tables.Relation(catalog.TableID(o.ID))
	var grants []privilege.ColumnGrant
	for _, part := range c.Columns {
		switch {
		case o.Kind != privilege.Table || part.Object < 0 || part.Object >= len(c.Objects) || part.Privileges == 0 || part.Privileges&^privilege.OnColumns != 0:
			return nil, sqlstate.New(sqlstate.InvalidParameter, "malformed change of the privileges on a column")
		case c.Objects[part.Object] != o.Object:
			continue
		}
		at := t.ColumnByID(part.Column)
		if at < 0 {
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "another statement has dropped a column of %s", s.describe(o.ref)).WithHint("Run the statement again.")
		}
		grantor, ok := actor.Grantor(privilege.Table, o.acl.ForColumn(part.Column), part.Privileges)
		if !ok {
			return nil, notGrantor(fmt.Sprintf("column %s of %s", catalog.QuoteIdent(t.Columns[at].Name), s.describe(o.ref)), o.acl)
		}
		one := privilege.Change{Privileges: part.Privileges, Option: c.Option, Revoke: c.Revoke}
		for _, grantee := range c.Grantees {
			grants = append(grants, privilege.ColumnGrant{Column: part.Column, Grant: one.Grant(privilege.Table, grantor, grantee)})
		}
	}
	if c.Revoke {
		return o.acl.WithoutColumns(c.Cascade, grants...)
	}
	if err := s.tables.CheckCapacity(); err != nil {
		return nil, err
	}
	return o.acl.WithColumns(grants...)
}

// withoutDroppedColumns returns the ACL of an altered table.
func withoutDroppedColumns(t *catalog.Table) *privilege.ACL {
	return t.ACL.MapColumns(func(g privilege.ColumnGrant) privilege.ColumnGrant {
		if t.ColumnByID(g.Column) < 0 {
			return privilege.ColumnGrant{}
		}
		return g
	})
}

// aclByColumnName returns the ACL of one table for another, whose column ids are unrelated. The grants on a
// column pass to the column of the same name, if there is one.
func aclByColumnName(from, to *catalog.Table) *privilege.ACL {
	return from.ACL.MapColumns(func(g privilege.ColumnGrant) privilege.ColumnGrant {
		if was := from.ColumnByID(g.Column); was >= 0 {
			if at := to.Column(from.Columns[was].Name); at >= 0 {
				return privilege.ColumnGrant{Column: to.ColumnID(at), Grant: g.Grant}
			}
		}
		return privilege.ColumnGrant{}
	})
}

// aclOfEarlier converts the ACL of a later table in a lineage for an earlier table. A role keeps only the column
// privileges that it has in both.
func aclOfEarlier(earlier, later *catalog.Table) *privilege.ACL {
	return aclByColumnName(later, earlier).MapColumns(func(g privilege.ColumnGrant) privilege.ColumnGrant {
		var had privilege.Set
		for _, old := range earlier.ACL.OfColumn(g.Column) {
			if old.Grantee == g.Grantee {
				had |= old.Privileges
			}
		}
		g.Privileges, g.Options = g.Privileges&had, g.Options&had
		return g
	})
}
