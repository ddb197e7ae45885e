package privilege

import (
	"slices"
	"strings"

	"skein/sqlstate"
)

// maxGrants bounds the entries of an ACL.
const maxGrants = 1000

// ACL is the owner of an object and the grants on it. A nil ACL is that of an object which System
// owns and on which nothing was granted.
type ACL struct {
	Owner  string  `json:"owner,omitempty"`
	Grants []Grant `json:"grants,omitempty"`
	// Columns are the grants on single columns of a table or view, ordered by column. They need the gate compat.ColumnPrivileges.
	Columns []ColumnGrant `json:"columns,omitempty"`
}

// Grant is what one role has given to another. An ACL has at most one for each pair.
type Grant struct {
	Grantee    string `json:"grantee,omitempty"`
	Grantor    string `json:"grantor,omitempty"`
	Privileges Set    `json:"privileges"`
	// Options are those of Privileges that the grantee may pass on.
	Options Set `json:"options,omitempty"`
}

// OwnedBy returns the ACL with which a request to create an object names its owner.
func OwnedBy(role string) *ACL {
	if role == System {
		return nil
	}
	return &ACL{Owner: role}
}

// OwnerName returns the owner.
func (a *ACL) OwnerName() string {
	if a == nil {
		return System
	}
	return a.Owner
}

// Entries returns the grants on an object of a kind. The owner's own privileges are among them.
func (a *ACL) Entries(k Kind) []Grant {
	if a == nil {
		return []Grant{{Privileges: k.All()}}
	}
	return a.Grants
}

// Mentions reports whether a role other than the owner has received or given a grant.
func (a *ACL) Mentions(role string) bool {
	mentions := func(g Grant) bool { return g.Grantee == role || g.Grantor == role }
	return a != nil && a.Owner != role &&
		(slices.ContainsFunc(a.Grants, mentions) || slices.ContainsFunc(a.Columns, func(g ColumnGrant) bool { return mentions(g.Grant) }))
}

// add merges a grant into a list that the caller owns.
func add(list []Grant, g Grant) []Grant {
	at := slices.IndexFunc(list, func(old Grant) bool { return old.Grantee == g.Grantee && old.Grantor == g.Grantor })
	if at < 0 {
		return append(list, g)
	}
	list[at].Privileges |= g.Privileges
	list[at].Options |= g.Options
	return list
}

// With returns the ACL with a further grant.
func (a *ACL) With(k Kind, g Grant) (*ACL, *sqlstate.Error) {
	out := &ACL{Owner: a.OwnerName(), Grants: add(slices.Clone(a.Entries(k)), g), Columns: a.ColumnGrants()}
	if len(out.Grants) > maxGrants {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "a %s can have at most %d grants", k, maxGrants).
			WithHint("Grant to a role, and make the users its members.")
	}
	return out, nil
}

// Without returns the ACL without a grant, including on single columns. The owner revokes grants by any grantor, and
// another grantor only its own. Grants that depend on a revoked grant option are an error, or with cascade are revoked
// too.
func (a *ACL) Without(k Kind, revoked Grant, cascade bool) (*ACL, *sqlstate.Error) {
	out := &ACL{Owner: a.OwnerName(), Grants: slices.Clone(a.Entries(k)), Columns: slices.Clone(a.ColumnGrants())}
	for i := range out.Grants {
		out.revoke(&out.Grants[i], revoked)
	}
	for i := range out.Columns {
		out.revoke(&out.Columns[i].Grant, revoked)
	}
	options := out.options(k)
	for i := range out.Grants {
		if err := out.Grants[i].limitToOptions(options, cascade); err != nil {
			return nil, err
		}
	}
	out.Grants = slices.DeleteFunc(out.Grants, func(g Grant) bool { return g.Privileges == 0 })
	return out.pruneColumns(cascade)
}

// revoke takes from one of the ACL's grants what a revocation covers.
func (a *ACL) revoke(g *Grant, revoked Grant) {
	if g.Grantee == revoked.Grantee && (g.Grantor == revoked.Grantor || revoked.Grantor == a.Owner) {
		g.Privileges &^= revoked.Privileges
		g.Options &^= revoked.Privileges | revoked.Options
	}
}

// limitToOptions removes the privileges for which the grantor has no grant option. Without cascade, that is an error.
func (g *Grant) limitToOptions(options map[string]Set, cascade bool) *sqlstate.Error {
	if lost := g.Privileges &^ options[g.Grantor]; lost != 0 && !cascade {
		return sqlstate.New(sqlstate.DependentObjects, "dependent privileges exist").
			WithDetail("Role %q has granted %s to %q.", g.Grantor, lost, g.Grantee).WithHint("Use CASCADE to revoke them too.")
	}
	g.Privileges &= options[g.Grantor]
	g.Options &= g.Privileges
	return nil
}

// options returns the grant options that lead from the owner to each role.
func (a *ACL) options(k Kind) map[string]Set {
	options := map[string]Set{a.Owner: k.All()}
	for grown := true; grown; {
		grown = false
		for _, g := range a.Grants {
			if more := g.Options & options[g.Grantor] &^ options[g.Grantee]; more != 0 {
				options[g.Grantee], grown = options[g.Grantee]|more, true
			}
		}
	}
	return options
}

// WithOwner returns the ACL with a new owner, who takes the old one's place in all grants.
func (a *ACL) WithOwner(k Kind, owner string) *ACL {
	passed := func(g Grant) Grant {
		if g.Grantee == a.OwnerName() {
			g.Grantee = owner
		}
		if g.Grantor == a.OwnerName() {
			g.Grantor = owner
		}
		return g
	}
	out := &ACL{Owner: owner}
	for _, g := range a.Entries(k) {
		out.Grants = add(out.Grants, passed(g))
	}
	for _, g := range a.ColumnGrants() {
		out.Columns = addToColumn(out.Columns, ColumnGrant{g.Column, passed(g.Grant)})
	}
	return out
}

// Text prints the grants as PostgreSQL prints an array of aclitem.
func (a *ACL) Text(k Kind) string {
	var items []string
	for _, g := range a.Entries(k) {
		item := "="
		if g.Grantee != Public {
			item = Shown(g.Grantee) + item
		}
		for i := range letters {
			if g.Privileges&(1<<i) != 0 {
				item += letters[i : i+1]
			}
			if g.Options&(1<<i) != 0 {
				item += "*"
			}
		}
		items = append(items, item+"/"+Shown(g.Grantor))
	}
	return "{" + strings.Join(items, ",") + "}"
}
