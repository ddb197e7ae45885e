package metastore

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// Access answers what one role may do at one metadata version.
type Access = access.Access

// AccessOf returns the access of a role. An unknown role has the privileges of PUBLIC.
func (s *MetaSnapshot) AccessOf(role string) Access {
	u, _ := s.User(role)
	a := access.Of(accessCatalog{s}, s.Policy.OrInitial(), role, role == privilege.System || u.Superuser)
	a.BypassRLS = u.BypassRLS
	return a
}

// accessCatalog is an access.Catalog.
type accessCatalog struct{ *MetaSnapshot }

func (c accessCatalog) FindTable(matches func(*catalog.Table) bool) *catalog.Table {
	if at := slices.IndexFunc(c.Tables, matches); at >= 0 {
		return c.Tables[at]
	}
	return nil
}

func (c accessCatalog) AnySecured(matches func(t *catalog.Table, retired bool) bool) bool {
	return slices.ContainsFunc(TablesWith(c.MetaSnapshot, HasRowSecurity), func(t *catalog.Table) bool { return matches(t, false) }) ||
		slices.ContainsFunc(c.Retired, func(r RetiredTable) bool { return r.Table.RowSecurity != nil && matches(r.Table, true) })
}

// CheckNeeds rechecks the privileges that a statement was bound with. It fails with SQLSTATE 42P01 if a relation no
// longer exists.
func (s *MetaSnapshot) CheckNeeds(needs []privilege.Need) error {
	gone := relationGone()
	for _, n := range needs {
		if isRowNeed(n) {
			if err := checkRowNeed(s, n); err != nil {
				return err
			}
			continue
		}
		role, ok := roleOfNeed(s, n)
		if !ok {
			return gone
		}
		a, err := s.AccessOf(role), gone
		switch n.Kind {
		case privilege.Table:
			if t := s.Relation(catalog.TableID(n.ID)); t != nil {
				err = a.Need(t, n)
			} else if r, ok := s.RetiredByID(catalog.TableID(n.ID)); ok && n.Past {
				retired := *r.Table
				retired.ACL = s.PresentACL(r)
				if err = a.Need(&retired, n); err == nil {
					_, err = s.PastColumns(a, r.Table.ID)
				}
			}
		case privilege.Sequence:
			if q := s.SequenceByID(catalog.SequenceID(n.ID)); q != nil {
				err = a.Sequence(q, n.Privileges)
			}
		case privilege.Function, privilege.Type:
			if o := s.Object(catalog.ObjectID(n.ID)); o != nil {
				err = a.Object(o, n.Privileges)
			}
		case privilege.Schema:
			err = a.Schema(n.Name, n.Privileges)
		case privilege.Files:
			err = a.Files(n.Privileges)
		case privilege.Role:
			err = a.Member(n.Name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// roleOfNeed returns the role that must meet a need. It reports false if that is the owner of a view or of a
// SECURITY DEFINER function that no longer exists as such.
func roleOfNeed(s *MetaSnapshot, n privilege.Need) (string, bool) {
	if n.View == 0 {
		return n.Role, true
	}
	if v := s.Relation(catalog.TableID(n.View)); v != nil {
		return v.ACL.OwnerName(), true
	}
	if o := s.Object(catalog.ObjectID(n.View)); o.IsDefiner() {
		return o.ACL.OwnerName(), true
	}
	return "", false
}

func relationGone() error {
	return sqlstate.New(sqlstate.UndefinedTable, "another statement has dropped or replaced a relation of the query").WithHint("Run the query again.")
}
