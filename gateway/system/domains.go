package system

import (
	"cmp"
	"slices"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/bind"
)

func domains(s *State) (list []*catalog.Object) {
	for _, o := range s.Meta.Objects {
		if o.Domain != nil {
			list = append(list, o)
		}
	}
	return list
}

// typeOID identifies the declared type of a column, a parameter or a result. That may be a domain, whose base typeOf describes.
func typeOID(s *State, c *catalog.Column) int64 {
	if c.Domain != nil {
		return s.objectOID(c.Domain.ID)
	}
	return s.typeOf(c).oid
}

// declaredType is typeOf with the identifier and the name of a domain.
func declaredType(s *State, c *catalog.Column) sqlType {
	t := s.typeOf(c)
	if o := c.Domain; o != nil {
		t.oid, t.name, t.schema, t.udt = s.objectOID(o.ID), "USER-DEFINED", o.Schema, o.Name
	}
	return t
}

func domainCheckOID(s *State, o *catalog.Object, at int) int64 {
	return s.checkOID(&catalog.Table{ID: catalog.TableID(o.ID), Checks: o.Domain.Checks}, at)
}

// domainCondition writes a check in parentheses, as PostgreSQL prints an operation.
func domainCondition(s *State, o *catalog.Object, check catalog.Check) string {
	check.Expr = textOf(s).Condition(o.DomainTable(), check)
	return "(" + bind.FormatDomainCondition(check.Expr) + ")"
}

// fillDomainTypes adds the domains to pg_type.
func fillDomainTypes(s *State, r *rows) {
	for _, o := range domains(s) {
		if !r.wants(s.objectOID(o.ID), "typname", o.Name) {
			continue
		}
		base := &o.Domain.Base
		t, value := s.typeOf(base), unlessZero(defaultOf(s, base))
		builtIn, _, _ := pgtypes.Find(uint32(t.oid))
		addType(s, r, t, cmp.Or(map[string]string{"A": "array_in", "E": "enum_in"}[t.category], builtIn.Input)).
			set("oid", s.objectOID(o.ID)).set("typname", o.Name).set("typnamespace", s.SchemaOID(o.Schema)).set("typtype", "d").set("typelem", 0).
			set("typowner", roleOID(o.ACL.OwnerName())).set("typacl", aclOf(privilege.Type, o.ACL)).
			set("typinput", either{flight: "domain_in", postgres: typeRoutines()["domain_in"]}).set("typreceive", typeRoutines()["domain_recv"]).
			set("typbasetype", typeOID(s, base)).set("typnotnull", !base.Nullable).set("typdefault", value).set("typdefaultbin", value)
		if s.PostgreSQL {
			r.set("typcollation", collationOf(t, o))
		}
		if _, dims := coltype.Leaf(base.Type); base.Domain == nil {
			r.set("typndims", dims).set("typtypmod", either{flight: s.typeModifier(base), postgres: declaredModifier(s, o.DomainTable(), base)})
		}
	}
}

// fillDomainChecks adds the checks of domains to pg_constraint.
func fillDomainChecks(s *State, r *rows) {
	for _, o := range domains(s) {
		for i, check := range o.Domain.Checks {
			r.row().set("oid", domainCheckOID(s, o, i)).set("conname", check.Name).set("contype", "c").set("connamespace", s.SchemaOID(o.Schema)).
				set("conrelid", 0).set("contypid", s.objectOID(o.ID)).set("conkey", columnList(nil)).
				set("conbin", bind.FormatDomainCondition(skeinText(s).Condition(o.DomainTable(), check))).
				set("convalidated", !check.NotValid).set("connoinherit", false).set("confupdtype", " ").set("confdeltype", " ").set("confmatchtype", " ")
		}
	}
}

// domainClauses is ConstraintClauses for the checks of domains.
func domainClauses(s *State) (list []bind.ObjectText) {
	for _, o := range domains(s) {
		for i, check := range o.Domain.Checks {
			if oid := domainCheckOID(s, o, i); s.asked == nil || slices.Contains(s.asked.OIDs, oid) {
				check.Expr = domainCondition(s, o, check)
				list = append(list, bind.ObjectText{OID: oid, Text: bind.FormatCheck(check)})
			}
		}
	}
	return list
}

// usableDomains are those that the role owns or may use.
func usableDomains(s *State) []*catalog.Object {
	access := s.Meta.AccessOf(s.Role)
	return slices.DeleteFunc(domains(s), func(o *catalog.Object) bool { return !access.Owns(o.ACL) && access.Held(o.Kind(), o.ACL) == 0 })
}

func (r *rows) setDomain(o *catalog.Object) *rows {
	return r.set("domain_catalog", Catalog).set("domain_schema", o.Schema).set("domain_name", o.Name)
}

func fillDomains(s *State, r *rows) {
	for _, o := range usableDomains(s) {
		r.row().setDomain(o).set("domain_default", unlessZero(defaultOf(s, &o.Domain.Base))).set("dtd_identifier", "1")
		setStandardType(s, r, o.DomainTable(), &o.Domain.Base)
	}
}

func fillDomainConstraints(s *State, r *rows) {
	for _, o := range usableDomains(s) {
		for _, check := range o.Domain.Checks {
			r.row().setDomain(o).set("constraint_schema", o.Schema).set("constraint_name", check.Name)
		}
	}
}

func fillDomainTypeUsage(s *State, r *rows) {
	for _, o := range usableDomains(s) {
		r.row().setDomain(o).setUDT(declaredType(s, &o.Domain.Base))
	}
}

func fillColumnDomainUsage(s *State, r *rows) {
	for _, t := range s.standardRelations() {
		for i := range t.Columns {
			if o := t.Columns[i].Domain; o != nil {
				r.row().setDomain(o).setColumn(t, i)
			}
		}
	}
}

func (d dependencies) ofDomain(o *catalog.Object) {
	for _, id := range o.DomainUses() {
		if used := d.Meta.Object(id); used != nil {
			d.add(d.object(o), normalDependency, d.object(used))
		}
	}
	for i := range o.Domain.Checks {
		d.add(catalogEntry{"pg_constraint", domainCheckOID(d.State, o, i), 0}, autoDependency, d.object(o))
	}
}

// domainCollations are listed in pg_collation only while a domain declares them. pg_dump and psql show a domain's collation
// if its OID is not that of the base type, and text has cCollation. So a declared "C" is a second entry, for UTF-8 only.
var domainCollations = map[string]int64{"C": 12340, "C.utf8": 12341, "C.UTF-8": 12342, "pg_c_utf8": 811}

// collationOf identifies the collation of a value of type t, whose domain may be nil.
func collationOf(t sqlType, o *catalog.Object) int64 {
	if o == nil {
		return t.collation()
	}
	name := o.Domain.Base.Declared.Collation
	if oid, ok := domainCollations[name]; ok {
		return oid
	}
	for _, c := range collations {
		if c.name == name {
			return c.oid
		}
	}
	return t.collation()
}

func fillDomainCollations(s *State, r *rows) {
	const utf8Encoding = 6
	listed := map[string]bool{}
	for _, o := range domains(s) {
		name := o.Domain.Base.Declared.Collation
		if oid, ok := domainCollations[name]; ok && !listed[name] {
			listed[name] = true
			r.row().set("oid", oid).set("collname", name).set("collprovider", "c").set("collencoding", utf8Encoding).set("collcollate", "C").set("collctype", "C")
		}
	}
}
