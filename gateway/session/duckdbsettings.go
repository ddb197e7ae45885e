package session

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// DuckDBMemoryLimit is DuckDB's name for skein.query_memory.
const DuckDBMemoryLimit = "memory_limit"

func duckDBThreads() Setting {
	return Setting{"threads", strconv.Itoa(runtime.GOMAXPROCS(0)), "cores that the gateway uses"}
}

// WithDuckDBSettings adds DuckDB's settings threads and memory_limit to a result of Describe.
func WithDuckDBSettings(list []Description) []Description {
	if at := slices.IndexFunc(list, func(d Description) bool { return d.Name == "skein.query_memory" }); at >= 0 {
		limit := list[at]
		limit.Name = DuckDBMemoryLimit
		list = append(list, limit)
	}
	return append(list, Description{Setting: duckDBThreads(), Type: "integer"})
}

// ShowInDialect is Show that also knows those two settings, if the session has DuckDB's dialect.
func (s *Settings) ShowInDialect(name string, duckDB bool) (Setting, error) {
	switch lower := strings.ToLower(name); {
	case !duckDB:
	case lower == "threads":
		return duckDBThreads(), nil
	case lower == DuckDBMemoryLimit || lower == "max_memory":
		name = "skein.query_memory"
	}
	return s.Show(name)
}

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
