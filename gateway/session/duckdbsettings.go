package session

import "strings"

// duckDBAlternative says what replaces a setting of DuckDB. It returns "" for other names.
func duckDBAlternative(name string) string {
	switch name {
	case "memory_limit", "max_memory":
		return "SET skein.query_memory = '1GB' limits each query. The variable SKEIN_MEMORY_LIMIT limits the server that starts with it."
	case "threads", "worker_threads":
		return "The server uses all cores. To limit them, set the variable GOMAXPROCS before it starts."
	case "default_null_order":
		return "Write NULLS FIRST or NULLS LAST in ORDER BY. SET skein.dialect = duckdb sorts NULLs last."
	case "enable_progress_bar", "enable_progress_bar_print", "progress_bar_time":
		return "Omit the statement. In Python, skein.open() shows progress unless you pass progress=False."
	case "enable_object_cache", "preserve_insertion_order", "temp_directory":
		return "Omit the statement. A session has no such setting."
	}
	if strings.HasPrefix(name, "s3_") {
		return "Set the server's s3_ settings before it starts, or in embedded mode the AWS_ variables."
	}
	return ""
}
