package definitions

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/access"
	"skein/internal/metastore/tableset"
	"skein/internal/privilege"
	"skein/sqlstate"
)

const policyKind kindID = 4

func init() {
	registerKind(policyKind, newPolicySet)
}

// policySet is the kind of the policies of visible tables. A policy is stored in its table, and is a part of it.
// A retired table keeps its policies as they were.
type policySet struct {
	standalone
	tables *tableset.Set
}

func newPolicySet(s *Set) kind { return policySet{tables: s.tables} }

func policyRef(table catalog.TableID, name string) ref {
	return ref{kind: policyKind, id: uint64(table), name: name}
}

// policyReaders returns one reader for each condition of a table's policy.
func policyReaders(table catalog.TableID, p catalog.Policy) (list []reader) {
	for i, v := range []*catalog.View{p.Using, p.Check} {
		if v != nil {
			list = append(list, reader{ref: policyRef(table, p.Name), View: v, uses: v.Uses(nil), name: p.Name, check: i == 1})
		}
	}
	return list
}

// tablesWithPolicies lists the visible tables that have a policy, by id.
func tablesWithPolicies(tables *tableset.Set) (list []*catalog.Table) {
	for _, id := range tables.Matching(tableset.HasPolicies, func(r *tableset.Record) bool { return !r.Hidden }) {
		list = append(list, tables.Relation(id))
	}
	return list
}

// withCondition returns the policies in which one condition is the View of its reader.
func withCondition(security *catalog.RowSecurity, r reader) *catalog.RowSecurity {
	p, _ := security.Policy(r.ref.name)
	if r.check {
		p.Check = r.View
	} else {
		p.Using = r.View
	}
	return security.With(p)
}

// storeSecurity gives a visible table other policies, and so a new version.
func storeSecurity(s *Set, old *catalog.Table, security *catalog.RowSecurity) {
	s.Counters.Version++
	t := *old
	t.RowSecurity, t.Version = security, s.Counters.Version
	s.tables.Update(&t)
}

// passPolicies gives t the policies of the table that it is about to replace. It takes their conditions
// out of the redirected readers of that table, and returns the others.
func passPolicies(s *Set, old catalog.TableID, t *catalog.Table, redirected []reader) (others []reader) {
	security := t.RowSecurity.OrEmpty()
	security.Policies = s.tables.Stored(old).Table.RowSecurity.OrEmpty().Policies
	t.RowSecurity = security.OrNil()
	for _, r := range redirected {
		if r.ref.kind == policyKind && r.ref.id == uint64(old) {
			t.RowSecurity = withCondition(t.RowSecurity, r)
		} else {
			others = append(others, r)
		}
	}
	return others
}

func (policySet) clone(into *Set) kind                                     { return newPolicySet(into) }
func (policySet) load(byte, uint64, []byte) (bool, error)                  { return false, nil }
func (policySet) snapshot(*metastore.MetaSnapshot)                         {}
func (policySet) list(*Set, *scope) []entry                                { return nil }
func (policySet) setACL(*Set, ref, *privilege.ACL)                         {}
func (policySet) comment(*Set, *metastore.Comment) (bool, *sqlstate.Error) { return false, nil }

// stage drops policies late, so that a table that is dropped too is retired with them.
func (policySet) stage() dropStage { return dropLate }

func (k policySet) describe(r ref) string {
	return fmt.Sprintf("policy %s on %s", catalog.QuoteIdent(r.name), access.DescribeRelation(k.tables.Relation(catalog.TableID(r.id))))
}

func (k policySet) parts(of []ref) (list []entry) {
	for _, id := range idsOf[catalog.TableID](relationKind, of) {
		if t := k.tables.Relation(id); t != nil {
			for _, p := range t.RowSecurity.OrEmpty().Policies {
				list = append(list, entry{ref: policyRef(id, p.Name), acl: t.ACL, part: true})
			}
		}
	}
	return list
}

func (k policySet) remove(s *Set, r ref) {
	t := k.tables.Relation(catalog.TableID(r.id))
	if t == nil {
		return
	}
	p, exists := t.RowSecurity.Policy(r.name)
	if !exists {
		return
	}
	for _, v := range p.Conditions() {
		for _, source := range v.Sources {
			if gone, what := k.tables.Stored(source.Table), k.describe(r); gone != nil && gone.Retired != nil && !slices.Contains(gone.Retired.Policies, what) {
				k.tables.Amend(gone, func(r *tableset.Record) { r.Retired.Policies = append(slices.Clip(r.Retired.Policies), what) })
			}
		}
	}
	storeSecurity(s, t, t.RowSecurity.Without(r.name))
}

func (k policySet) readers(in *scope) (list []reader) {
	for _, r := range k.tables.Select(idsIn[catalog.TableID](in), in.terms...) {
		if r.Hidden || r.Table.Kind() == catalog.KindView {
			continue
		}
		for _, p := range r.Table.RowSecurity.OrEmpty().Policies {
			list = append(list, policyReaders(r.Table.ID, p)...)
		}
	}
	return list
}

// setQuery keeps the table's version, because the condition keeps its meaning.
func (k policySet) setQuery(r reader) {
	t := *k.tables.Relation(catalog.TableID(r.ref.id))
	t.RowSecurity = withCondition(t.RowSecurity, r)
	k.tables.Update(&t)
}

func (k policySet) dependents(of ref) []ref { return readerRefs(needing(k, of)) }

// relabelPolicy returns the conditions of a policy that change with the labels of a type. It stores nothing.
func relabelPolicy(s *Set, r catalog.Relabeling, policy ref) (changed []reader, err *sqlstate.Error) {
	p, _ := s.tables.Relation(catalog.TableID(policy.id)).RowSecurity.Policy(policy.name)
	for _, condition := range policyReaders(catalog.TableID(policy.id), p) {
		was := condition.View.Query
		condition.View, err = r.View(*condition.View, s.describe(policy))
		if err != nil {
			return nil, err
		}
		if condition.View.Query != was {
			changed = append(changed, condition)
		}
	}
	return changed, nil
}
