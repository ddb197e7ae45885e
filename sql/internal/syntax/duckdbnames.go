package syntax

import (
	"strings"

	"skein/sql/internal/dialect"
)

const mapHint = "Maps need DuckDB's dialect. Run SET skein.dialect = duckdb, or use a struct such as {'a': 1}, or jsonb."

// FunctionAlternative says what to write for a function of DuckDB that Skein lacks. It returns "" for other names.
func FunctionAlternative(name string) string {
	switch name {
	case "typeof":
		return "Use pg_typeof."
	case "histogram":
		return "Write SELECT x, count(*) ... GROUP BY x. width_bucket makes bins."
	case "map", "map_keys", "map_values", "map_extract", "map_from_entries", dialect.MapLiteral:
		return mapHint
	case "hash":
		return "Use md5(x::text)."
	case "try":
		return "Use TRY_CAST or try_strptime, or guard the expression with CASE."
	case "unicode", "ord":
		return "Use ascii."
	case "base64", "to_base64", "from_base64":
		return "Write encode(x, 'base64') or decode(x, 'base64')."
	case "xor":
		return "Write a # b."
	case "jaccard", "jaro_similarity", "jaro_winkler_similarity":
		return "levenshtein measures the distance of two texts."
	case "strip_accents":
		return "Replace the letters with translate(s, 'éè', 'ee')."
	case "format_bytes":
		return "Use pg_size_pretty."
	case "parse_filename":
		return "Write split_part(path, '/', -1)."
	case "json_keys":
		return "Write ARRAY(SELECT json_object_keys(doc))."
	case "json_group_array", "json_group_object":
		return "Use json_agg or json_object_agg."
	case "struct_insert":
		return "List all fields, as in {'a': s.a, 'b': 2}."
	case "parquet_schema", "parquet_metadata", "sniff_csv", "pragma_table_info":
		return "DESCRIBE shows the columns of a table or file, and SUMMARIZE their statistics."
	}
	if strings.HasPrefix(name, "duckdb_") {
		return "Use SHOW TABLES, SHOW ALL for the settings, or the views of information_schema."
	}
	return ""
}

// TypeAlternative is like FunctionAlternative for a type.
func TypeAlternative(name string) string {
	switch name {
	case "utinyint", "usmallint", "int16", "int32", "uint8", "uint16":
		return "Use integer."
	case "uinteger", "uint32", "int64", "long":
		return "Use bigint."
	case "ubigint", "uint64", "hugeint", "uhugeint", "int128":
		return "Use bigint, or decimal(38, 0) for larger numbers."
	case "timestamp_s", "timestamp_ms", "timestamp_ns":
		return "Give timestamp a precision, as in timestamp(3)."
	case "enum":
		return "Name the type first, with CREATE TYPE mood AS ENUM ('sad', 'glad')."
	case "map":
		return mapHint
	}
	return ""
}
