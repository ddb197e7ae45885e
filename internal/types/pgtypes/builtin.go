// Package pgtypes describes types as PostgreSQL's catalog and protocol identify them.
package pgtypes

// Type is a built-in type of PostgreSQL.
type Type struct {
	OID      uint32
	ArrayOID uint32 // of its arrays, or 0
	Name     string // in pg_type
	SQLName  string // as format_type gives it
	Length   int16  // in bytes; negative if it varies
	// Category, Alignment and Storage are the letters of pg_type.
	Category, Alignment, Storage byte
	// Input names the function that reads the type's text.
	Input string
}

// BuiltIn lists the types that a column, a parameter or a catalog can have, and all pseudo-types.
// Callers must not change the list.
func BuiltIn() []Type { return builtIn }

var builtIn = []Type{
	{16, 1000, "bool", "boolean", 1, 'B', 'c', 'p', "boolin"},
	{17, 1001, "bytea", "bytea", -1, 'U', 'i', 'x', "byteain"},
	{18, 1002, "char", `"char"`, 1, 'Z', 'c', 'p', "charin"},
	{19, 1003, "name", "name", 64, 'S', 'c', 'p', "namein"},
	{20, 1016, "int8", "bigint", 8, 'N', 'd', 'p', "int8in"},
	{21, 1005, "int2", "smallint", 2, 'N', 's', 'p', "int2in"},
	{22, 1006, "int2vector", "int2vector", -1, 'A', 'i', 'p', "int2vectorin"},
	{23, 1007, "int4", "integer", 4, 'N', 'i', 'p', "int4in"},
	{24, 1008, "regproc", "regproc", 4, 'N', 'i', 'p', "regprocin"},
	{25, 1009, "text", "text", -1, 'S', 'i', 'x', "textin"},
	{26, 1028, "oid", "oid", 4, 'N', 'i', 'p', "oidin"},
	{28, 1011, "xid", "xid", 4, 'U', 'i', 'p', "xidin"},
	{30, 1013, "oidvector", "oidvector", -1, 'A', 'i', 'p', "oidvectorin"},
	{32, 0, "pg_ddl_command", "pg_ddl_command", 8, 'P', 'd', 'p', "pg_ddl_command_in"},
	{114, 199, "json", "json", -1, 'U', 'i', 'x', "json_in"},
	{194, 0, "pg_node_tree", "pg_node_tree", -1, 'Z', 'i', 'x', "pg_node_tree_in"},
	{269, 0, "table_am_handler", "table_am_handler", 4, 'P', 'i', 'p', "table_am_handler_in"},
	{325, 0, "index_am_handler", "index_am_handler", 4, 'P', 'i', 'p', "index_am_handler_in"},
	{650, 651, "cidr", "cidr", -1, 'I', 'i', 'm', "cidr_in"},
	{700, 1021, "float4", "real", 4, 'N', 'i', 'p', "float4in"},
	{701, 1022, "float8", "double precision", 8, 'N', 'd', 'p', "float8in"},
	{705, 0, "unknown", "unknown", -2, 'X', 'c', 'p', "unknownin"},
	{869, 1041, "inet", "inet", -1, 'I', 'i', 'm', "inet_in"},
	{1033, 1034, "aclitem", "aclitem", 12, 'U', 'i', 'p', "aclitemin"},
	{1042, 1014, "bpchar", "character", -1, 'S', 'i', 'x', "bpcharin"},
	{1043, 1015, "varchar", "character varying", -1, 'S', 'i', 'x', "varcharin"},
	{1082, 1182, "date", "date", 4, 'D', 'i', 'p', "date_in"},
	{1083, 1183, "time", "time without time zone", 8, 'D', 'd', 'p', "time_in"},
	{1114, 1115, "timestamp", "timestamp without time zone", 8, 'D', 'd', 'p', "timestamp_in"},
	{1184, 1185, "timestamptz", "timestamp with time zone", 8, 'D', 'd', 'p', "timestamptz_in"},
	{1186, 1187, "interval", "interval", 16, 'T', 'd', 'p', "interval_in"},
	{1266, 1270, "timetz", "time with time zone", 12, 'D', 'd', 'p', "timetz_in"},
	{1700, 1231, "numeric", "numeric", -1, 'N', 'i', 'm', "numeric_in"},
	{2202, 2207, "regprocedure", "regprocedure", 4, 'N', 'i', 'p', "regprocedurein"},
	{2203, 2208, "regoper", "regoper", 4, 'N', 'i', 'p', "regoperin"},
	{2204, 2209, "regoperator", "regoperator", 4, 'N', 'i', 'p', "regoperatorin"},
	{2205, 2210, "regclass", "regclass", 4, 'N', 'i', 'p', "regclassin"},
	{2206, 2211, "regtype", "regtype", 4, 'N', 'i', 'p', "regtypein"},
	{2249, 2287, "record", "record", -1, 'P', 'd', 'x', "record_in"},
	{2275, 1263, "cstring", "cstring", -2, 'P', 'c', 'p', "cstring_in"},
	{2276, 0, "any", `"any"`, 4, 'P', 'i', 'p', "any_in"},
	{2277, 0, "anyarray", "anyarray", -1, 'P', 'd', 'x', "anyarray_in"},
	{2278, 0, "void", "void", 4, 'P', 'i', 'p', "void_in"},
	{2279, 0, "trigger", "trigger", 4, 'P', 'i', 'p', "trigger_in"},
	{2280, 0, "language_handler", "language_handler", 4, 'P', 'i', 'p', "language_handler_in"},
	{2281, 0, "internal", "internal", 8, 'P', 'd', 'p', "internal_in"},
	{2283, 0, "anyelement", "anyelement", 4, 'P', 'i', 'p', "anyelement_in"},
	{2776, 0, "anynonarray", "anynonarray", 4, 'P', 'i', 'p', "anynonarray_in"},
	{2950, 2951, "uuid", "uuid", 16, 'U', 'c', 'p', "uuid_in"},
	{3115, 0, "fdw_handler", "fdw_handler", 4, 'P', 'i', 'p', "fdw_handler_in"},
	{3310, 0, "tsm_handler", "tsm_handler", 4, 'P', 'i', 'p', "tsm_handler_in"},
	{3500, 0, "anyenum", "anyenum", 4, 'P', 'i', 'p', "anyenum_in"},
	{3802, 3807, "jsonb", "jsonb", -1, 'U', 'i', 'x', "jsonb_in"},
	{3831, 0, "anyrange", "anyrange", -1, 'P', 'd', 'x', "anyrange_in"},
	{3838, 0, "event_trigger", "event_trigger", 4, 'P', 'i', 'p', "event_trigger_in"},
	{4089, 4090, "regnamespace", "regnamespace", 4, 'N', 'i', 'p', "regnamespacein"},
	{4096, 4097, "regrole", "regrole", 4, 'N', 'i', 'p', "regrolein"},
	{4537, 0, "anymultirange", "anymultirange", -1, 'P', 'd', 'x', "anymultirange_in"},
	{4538, 0, "anycompatiblemultirange", "anycompatiblemultirange", -1, 'P', 'd', 'x', "anycompatiblemultirange_in"},
	{5077, 0, "anycompatible", "anycompatible", 4, 'P', 'i', 'p', "anycompatible_in"},
	{5078, 0, "anycompatiblearray", "anycompatiblearray", -1, 'P', 'd', 'x', "anycompatiblearray_in"},
	{5079, 0, "anycompatiblenonarray", "anycompatiblenonarray", 4, 'P', 'i', 'p', "anycompatiblenonarray_in"},
	{5080, 0, "anycompatiblerange", "anycompatiblerange", -1, 'P', 'd', 'x', "anycompatiblerange_in"},
}

// Named returns the built-in type with a name in pg_type.
func Named(name string) (Type, bool) {
	for _, t := range builtIn {
		if t.Name == name {
			return t, true
		}
	}
	return Type{}, false
}

// Find returns the built-in type that has an identifier, or whose arrays have it.
func Find(oid uint32) (t Type, array, ok bool) {
	for _, t := range builtIn {
		if t.OID == oid || t.ArrayOID == oid && oid != 0 {
			return t, t.OID != oid, true
		}
	}
	return Type{}, false, false
}

// The ranges of the identifiers of users' objects. All are below 2^31.
const (
	// FirstObject begins the range of relations, functions and enum types.
	FirstObject = 1 << 14
	// Derived is added to an enum type's identifier for its arrays, and to a relation's for its row type.
	Derived = 1 << 29
)

// ObjectOID returns the identifier of the relation, function or enum type that has an id in the catalog.
func ObjectOID(id uint64) uint32 { return FirstObject + uint32(id%(Derived-FirstObject)) }

// The keys of field metadata in a PostgreSQL session. The values are decimal numbers.
const (
	// TypeKey has the OID of a type that does not follow from the field's Arrow type.
	TypeKey = "skein.postgresql_type"
	// TableKey and ColumnKey have the relation's OID and the number of a table column.
	TableKey  = "skein.postgresql_table"
	ColumnKey = "skein.postgresql_column"
)
