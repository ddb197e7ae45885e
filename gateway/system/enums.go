package system

import (
	"skein/catalog"
	"skein/internal/base/coltype"
)

// The identifiers of enum types, of their arrays and of their values. The object's id comes on top.
const (
	enumOIDs      = firstOID // no relation has the same id
	enumArrayOIDs = 1 << 39
	enumValueOIDs = 1 << 58
)

func enumType(e *coltype.EnumType) sqlType {
	return sqlType{name: "USER-DEFINED", udt: e.TypeName, schema: e.Schema, oid: enumOIDs + int64(e.Object), length: -1, category: "E"}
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
			r.add(t.oid, t.udt, schemaOID(o.Schema), roleOID(o.ACL.OwnerName()), t.length, false, kind, t.category, false, true, ",",
				0, t.item, array, io+"_in", io+"_out", false, 0, -1, 0, 0, nil)
		}
		t := enumType(o.EnumType())
		add(t, "e", "enum", arrayOf(t).oid)
		add(arrayOf(t), "b", "array", 0)
	}
}

func fillEnum(s *State, r *rows) {
	for _, o := range s.enums() {
		for i, v := range o.Enum.Values {
			r.add(enumValueOIDs+int64(o.ID)<<16+int64(i), enumOIDs+int64(o.ID), i+1, v.Label)
		}
	}
}

// EnumNames lists the enum types and their arrays. visible tells which types the search path finds.
func EnumNames(s State, visible func(*catalog.Object) bool) (names []catalog.EnumName) {
	for _, o := range s.enums() {
		t, found := enumType(o.EnumType()), visible(o)
		names = append(names, catalog.EnumName{Type: o, OID: t.oid, Visible: found}, catalog.EnumName{Type: o, OID: arrayOf(t).oid, Array: true, Visible: found})
	}
	return names
}
