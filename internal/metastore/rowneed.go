package metastore

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore/access"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// A plan has its role's row-level policies compiled in. To detect a change, it has a Need without privileges for each
// table that it reads, whose Name is the digest of those policies. An older release ignores that name.

// allRows is the digest for a role that no policies restrict.
const allRows = "*"

// ErrPoliciesChanged is the cause of the error about a plan that has other policies than apply now.
var ErrPoliciesChanged = errors.New("has changed since the query was planned")

// RowPolicies is the row-level security of one table for one role.
type RowPolicies struct {
	// Table is the definition that has the policies. It is nil if the role sees all rows.
	Table *catalog.Table
	// Policies are those that name the role.
	Policies []catalog.Policy
	// noDigest says that the cluster may have nodes that do not know of these policies, and would refuse their digest.
	noDigest bool
}

// PoliciesFor returns the policies that apply today to the role and the table of a need.
func PoliciesFor(s *MetaSnapshot, n privilege.Need) (RowPolicies, error) {
	var ok bool
	n.Role, ok = roleOfNeed(s, n)
	if !ok {
		return RowPolicies{}, relationGone()
	}
	t, ok := s.Table(catalog.TableID(n.ID))
	if r, retired := s.RetiredByID(catalog.TableID(n.ID)); !ok && retired && n.Past {
		var err error
		if t, err = successor(s, r, n.Role); err != nil {
			return RowPolicies{}, err
		}
	} else if !ok {
		return RowPolicies{}, relationGone()
	}
	if !access.MayHideRows(t) {
		return RowPolicies{}, nil
	}
	a := s.AccessOf(n.Role)
	if a.HidesRecords(t) {
		return RowPolicies{Table: t, Policies: access.WriteOnlyPolicies, noDigest: !s.Compatibility.Open(compat.HiddenRecords)}, nil
	}
	if !t.Restricts(a.Actor) {
		return RowPolicies{}, nil
	}
	others := func(p catalog.Policy) bool { return !slices.ContainsFunc(p.Roles, a.Is) }
	return RowPolicies{Table: t, Policies: slices.DeleteFunc(slices.Clone(t.RowSecurity.Policies), others)}, nil
}

// successor returns the newest table in the lineage of a retired one, whose policies cover the history. It fails if
// a replaced table has restricted a role and the newest one does not, because that has other rows.
func successor(s *MetaSnapshot, r RetiredTable, role string) (*catalog.Table, error) {
	newest, actor, restricted := r, s.AccessOf(role).Actor, false
	visible, retired := splitLineage(s, r.Table)
	for _, later := range retired {
		if CompareRetired(later, r) < 0 {
			continue
		}
		if later.Cause == TableReplaced && later.Table.RowSecurity != nil {
			restricted = restricted || (&catalog.Table{RowSecurity: later.Table.RowSecurity, ACL: s.PresentACL(r)}).Restricts(actor)
		}
		if CompareRetired(later, newest) > 0 {
			newest = later
		}
	}
	t := cmp.Or(visible, newest.Table)
	if restricted && !t.Restricts(actor) {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for the history of table %s before it was replaced", r.Table.QualifiedName()).
			WithDetail("The replaced table had row-level security.").WithHint("Read a later time, or as a role with BYPASSRLS.")
	}
	return t, nil
}

// Digest returns the Name of the need that a plan with these policies has.
func (p RowPolicies) Digest() string {
	if p.Table == nil || p.noDigest {
		return allRows
	}
	var text []byte
	for _, policy := range p.Policies {
		text = fmt.Appendln(text, policy.Restrictive, uint(policy.Command), policy.Using != nil)
		for _, c := range policy.Conditions() {
			text = fmt.Appendln(text, len(c.Query), c.Query, c.NumericRules, c.Objects)
			for _, source := range c.Sources[1:] {
				text = fmt.Appendln(text, source.Schema, source.Name)
			}
		}
	}
	sum := sha256.Sum256(text)
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// isRowNeed reports whether a need has the digest of policies.
func isRowNeed(n privilege.Need) bool { return n.Kind == privilege.Table && n.Name != "" }

// HidesRows reports whether a need says that policies restrict its role.
func HidesRows(n privilege.Need) bool { return isRowNeed(n) && n.Name != allRows }

// checkRowNeed fails if the role of a need has other policies now.
func checkRowNeed(s *MetaSnapshot, n privilege.Need) error {
	p, err := PoliciesFor(s, n)
	if err != nil || p.Digest() == n.Name {
		return err
	}
	t, _ := s.Stored(catalog.TableID(n.ID))
	return sqlstate.New(sqlstate.InsufficientPrivilege, "the row-level security of table %s %w", t.QualifiedName(), ErrPoliciesChanged).WithHint("Run the query again.")
}
