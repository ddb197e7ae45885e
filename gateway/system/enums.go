package system

import (
	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/privilege"
)

func (s *State) enumType(e *coltype.EnumType) sqlType {
	t := sqlType{name: "USER-DEFINED", udt: e.TypeName, schema: e.Schema, oid: s.objectOID(catalog.ObjectID(e.Object)), length: -1, category: "E"}
	if s.PostgreSQL { // whose clients know enums by this length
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
		add := func(t sqlType, kind, io string, array int64) {
			r.add(t.oid, t.udt, s.SchemaOID(o.Schema), roleOID(o.ACL.OwnerName()), t.length, t.length > 0, kind, t.category, false, true, ",",
				0, t.item, array, io+"_in", io+"_out", false, 0, -1, 0, 0, nil)
			setTypeRoutines(r, t, io+"_in")
		}
		t := s.enumType(o.EnumType())
		add(t, "e", "enum", s.arrayOf(t).oid)
		r.set("typacl", aclOf(privilege.Type, o.ACL))
		add(s.arrayOf(t), "b", "array", 0)
	}
}

func fillEnum(s *State, r *rows) {
	for _, o := range s.enums() {
		for i, v := range o.Enum.Values {
			r.add(s.enumValueOID(o, i), s.objectOID(o.ID), i+1, v.Label)
		}
	}
}

// EnumNames lists the enum types and their arrays. visible tells which types the search path finds.
func EnumNames(s State, visible func(*catalog.Object) bool) (names []catalog.EnumName) {
	for _, o := range s.enums() {
		t, found := s.enumType(o.EnumType()), visible(o)
		names = append(names, catalog.EnumName{Type: o, OID: t.oid, Visible: found}, catalog.EnumName{Type: o, OID: s.arrayOf(t).oid, Array: true, Visible: found})
	}
	return names
}
