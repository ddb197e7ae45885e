package system

import (
	"skein/catalog"
	"skein/internal/privilege"
	"skein/internal/types/coltype"
)

func (s *State) enumType(e *coltype.EnumType) sqlType {
	t := sqlType{name: "USER-DEFINED", udt: e.TypeName, schema: e.Schema, oid: s.objectOID(catalog.ObjectID(e.Object)), length: -1, category: "E"}
	if s.PostgreSQL { // PostgreSQL clients recognize enums by this length.
		t.length = 4
	}
	return t
}

func (s *State) enums() (list []*catalog.Object) {
	for _, o := range s.Meta.Objects {
		if o.Enum != nil {
			list = append(list, o)
		}
	}
	return list
}

// fillEnumTypes adds the enum types and their arrays to pg_type.
func fillEnumTypes(s *State, r *rows) {
	for _, o := range s.enums() {
		t, schema, owner := s.enumType(o.EnumType()), s.SchemaOID(o.Schema), roleOID(o.ACL.OwnerName())
		addType(s, r, t, "enum_in").set("typnamespace", schema).set("typowner", owner).
			set("typtype", "e").set("typarray", s.arrayOID(t)).set("typacl", aclOf(privilege.Type, o.ACL))
		addType(s, r, s.arrayOf(t), "array_in").set("typnamespace", schema).set("typowner", owner)
	}
}

func fillEnum(s *State, r *rows) {
	for _, o := range s.enums() {
		for i, v := range o.Enum.Values {
			r.row().set("oid", s.enumValueOID(o, i)).set("enumtypid", s.objectOID(o.ID)).set("enumsortorder", i+1).set("enumlabel", v.Label)
		}
	}
}

// EnumNames lists the domains, and the enum types and their arrays. visible tells which types the search path finds.
func EnumNames(s State, visible func(*catalog.Object) bool) (names []catalog.EnumName) {
	for _, o := range s.enums() {
		t, found := s.enumType(o.EnumType()), visible(o)
		names = append(names, catalog.EnumName{Type: o, OID: t.oid, Visible: found}, catalog.EnumName{Type: o, OID: s.arrayOf(t).oid, Array: true, Visible: found})
	}
	for _, o := range domains(&s) {
		names = append(names, catalog.EnumName{Type: o, OID: s.objectOID(o.ID), Visible: visible(o)})
	}
	return names
}
