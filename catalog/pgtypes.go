package catalog

// PostgresType is a type as PostgreSQL's catalog identifies it.
type PostgresType struct {
	OID      int64
	ArrayOID int64  // of its arrays, of any number of dimensions
	Name     string // as format_type gives it
}

// PostgresTypes are the types of PostgreSQL that a column or a list's element can have.
var PostgresTypes = []PostgresType{
	{16, 1000, "boolean"},
	{17, 1001, "bytea"},
	{20, 1016, "bigint"},
	{21, 1005, "smallint"},
	{23, 1007, "integer"},
	{25, 1009, "text"},
	{114, 199, "json"},
	{650, 651, "cidr"},
	{700, 1021, "real"},
	{701, 1022, "double precision"},
	{869, 1041, "inet"},
	{1043, 1015, "character varying"},
	{1082, 1182, "date"},
	{1083, 1183, "time without time zone"},
	{1114, 1115, "timestamp without time zone"},
	{1184, 1185, "timestamp with time zone"},
	{1186, 1187, "interval"},
	{1266, 1270, "time with time zone"},
	{1700, 1231, "numeric"},
	{2249, 2287, "record"},
	{2950, 2951, "uuid"},
	{3802, 3807, "jsonb"},
}

// PostgresArrayOID returns the identifier of the arrays of a type, or 0 if it has none.
func PostgresArrayOID(oid int64) int64 {
	for _, t := range PostgresTypes {
		if t.OID == oid {
			return t.ArrayOID
		}
	}
	return 0
}
