package pgtypes

import (
	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/types/coltype"
)

// The alias types occur in PostgreSQL's catalog, and no table stores them. Each is a separate instance of an ordinary Arrow
// type, distinguished only by pointer identity. It therefore passes through the binder with its values, while plans,
// operators and workers see the ordinary type. A list of an alias type is the array of that type.
var (
	OID = integer()
	XID = integer()
	// TableOID is the type of the column tableoid, which a star omits. Its values have the type OID.
	TableOID = integer()
	// XMin is the type of the column xmin, which a star omits too. Its values have the type XID.
	XMin = integer()

	// The values of the reference types are identifiers, whose text is the object's name.
	RegClass     = integer()
	RegType      = integer()
	RegProc      = integer()
	RegProcedure = integer()
	RegNamespace = integer()
	RegRole      = integer()
	RegOper      = integer()
	RegOperator  = integer()

	Name     = text()
	Char     = text()
	Varchar  = text()
	ACLItem  = text()
	NodeTree = text()

	// The subscripts of a vector begin at 0, and spaces divide the elements in its text.
	Int2Vector arrow.DataType = arrow.ListOf(arrow.PrimitiveTypes.Int16)
	OIDVector  arrow.DataType = arrow.ListOf(OID)
	// Int2FromZero and OIDsFromZero are the arrays to which vectors are cast. They keep the subscripts.
	Int2FromZero arrow.DataType = arrow.ListOf(arrow.PrimitiveTypes.Int16)
	OIDsFromZero arrow.DataType = arrow.ListOf(OID)
)

// Arrow's types have no size, so an instance has an address of its own only inside a larger value.
func integer() arrow.DataType {
	return &new(struct {
		t arrow.Int64Type
		_ byte
	}).t
}

func text() arrow.DataType {
	return &new(struct {
		t arrow.StringType
		_ byte
	}).t
}

var aliases = [...]struct {
	dt   arrow.DataType
	name string
}{
	{OID, "oid"}, {XID, "xid"}, {TableOID, "oid"}, {XMin, "xid"}, {RegClass, "regclass"}, {RegType, "regtype"}, {RegProc, "regproc"},
	{RegProcedure, "regprocedure"}, {RegNamespace, "regnamespace"}, {RegRole, "regrole"}, {RegOper, "regoper"}, {RegOperator, "regoperator"},
	{Name, "name"}, {Char, "char"}, {Varchar, "varchar"}, {ACLItem, "aclitem"}, {NodeTree, "pg_node_tree"},
	{Int2Vector, "int2vector"}, {OIDVector, "oidvector"},
}

// Alias returns the alias type with a name in pg_type, or nil.
func Alias(name string) arrow.DataType {
	for _, a := range aliases {
		if a.name == name {
			return a.dt
		}
	}
	return nil
}

// Of describes an alias type, or the elements of an array of one. It reports false for other types.
func Of(dt arrow.DataType) (t Type, array, ok bool) {
	if !IsVector(dt) {
		leaf, dims := coltype.Leaf(dt)
		dt, array = leaf, dims > 0
	}
	if IsCharacter(dt) {
		t, ok = Named("bpchar")
		return t, array, ok
	}
	for _, a := range aliases {
		if a.dt == dt {
			t, ok = Named(a.name)
			return t, array, ok
		}
	}
	return Type{}, false, false
}

// IsAlias reports whether dt is an alias type or an array of one.
func IsAlias(dt arrow.DataType) bool {
	_, _, ok := Of(dt)
	return ok || FromZero(dt)
}

// OIDOf returns the identifier of an alias, enum or packed type, or of an array of one. It returns 0 for other types.
func OIDOf(dt arrow.DataType) uint32 {
	switch t, array, ok := Of(dt); {
	case ok && array:
		return t.ArrayOID
	case ok:
		return t.OID
	}
	leaf, dims := coltype.Leaf(dt)
	if enum, ok := leaf.(*coltype.EnumType); ok {
		return ObjectOID(enum.Object) + Derived*uint32(min(dims, 1))
	}
	if coltype.IsPacked(leaf) {
		t, _ := Named(leaf.String())
		if dims > 0 {
			return t.ArrayOID
		}
		return t.OID
	}
	return 0
}

// Plain returns the ordinary type of an alias type or of an array of one. Other types are their own.
func Plain(dt arrow.DataType) arrow.DataType {
	if !IsAlias(dt) {
		return dt
	}
	leaf, dims := coltype.Leaf(dt)
	switch leaf.ID() {
	case arrow.INT64:
		leaf = arrow.PrimitiveTypes.Int64
	case arrow.STRING:
		leaf = arrow.BinaryTypes.String
	}
	return coltype.ArrayOf(leaf, dims)
}

// IsReference reports whether dt is a reference type or an array of one.
func IsReference(dt arrow.DataType) bool {
	switch leaf, _ := coltype.Leaf(dt); leaf {
	case RegClass, RegType, RegProc, RegProcedure, RegNamespace, RegRole, RegOper, RegOperator:
		return true
	}
	return false
}

// IsVector reports whether dt is int2vector or oidvector.
func IsVector(dt arrow.DataType) bool { return dt == Int2Vector || dt == OIDVector }

// FromZero reports whether the subscripts of dt begin at 0.
func FromZero(dt arrow.DataType) bool {
	return IsVector(dt) || dt == Int2FromZero || dt == OIDsFromZero
}
