package bind

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/sql/internal/querybind"
	"skein/sqlstate"
)

// inertSetting is a setting of DuckDB that Skein lacks.
type inertSetting struct {
	// holds lists the values that describe what Skein does anyway.
	holds []string
	// otherwise says what Skein does instead of another value.
	otherwise string
	// refuses says that another value is an error and not a notice, because it would change results.
	refuses bool
}

var (
	progressSetting = inertSetting{otherwise: "in Python, skein.open() shows progress unless you pass progress=False"}
	threadsSetting  = inertSetting{otherwise: "the server uses all cores, unless the variable GOMAXPROCS limits them when it starts"}
	spillSetting    = inertSetting{otherwise: "the server's own settings decide where and how much a query spills"}
	logSetting      = inertSetting{otherwise: "the server decides when it writes checkpoints"}
	cacheSetting    = inertSetting{otherwise: "the server decides what it caches"}
	planSetting     = inertSetting{otherwise: "the planner chooses by its own estimates, and the setting disabled_rules turns single rules off"}
	storageSetting  = inertSetting{otherwise: "the server decides how it stores and writes data"}
	builtInSetting  = inertSetting{holds: []string{"true", "false"}, otherwise: "Skein has no loadable extensions"}

	inertSettings = map[string]inertSetting{
		"enable_progress_bar": progressSetting, "enable_progress_bar_print": progressSetting, "enable_print_progress_bar": progressSetting,
		"progress_bar_time": progressSetting, "threads": threadsSetting, "worker_threads": threadsSetting,
		"temp_directory": spillSetting, "max_temp_directory_size": spillSetting, "checkpoint_threshold": logSetting, "wal_autocheckpoint": logSetting,
		"autoinstall_known_extensions": builtInSetting, "autoload_known_extensions": builtInSetting,
		"enable_checkpoint_on_shutdown": logSetting,
		"enable_object_cache":           cacheSetting, "enable_external_file_cache": cacheSetting, "enable_http_metadata_cache": cacheSetting,
		"parquet_metadata_cache": cacheSetting,
		"disabled_optimizers":    planSetting, "asof_loop_join_threshold": planSetting, "merge_join_threshold": planSetting,
		"nested_loop_join_threshold": planSetting, "prefer_range_joins": planSetting, "perfect_ht_threshold": planSetting,
		"index_scan_max_count": planSetting, "index_scan_percentage": planSetting, "late_materialization_max_rows": planSetting,
		"force_compression": storageSetting, "partitioned_write_max_open_files": storageSetting, "partitioned_write_flush_threshold": storageSetting,
		"external_threads": threadsSetting, "allocator_background_threads": threadsSetting,
		"allow_community_extensions": builtInSetting, "allow_unsigned_extensions": builtInSetting,
		"ieee_floating_point_ops":                {holds: []string{"true"}, otherwise: "test the result with isfinite", refuses: true},
		"scalar_subquery_error_on_multiple_rows": {holds: []string{"true"}, otherwise: "add LIMIT 1 to the subquery", refuses: true},
		"lambda_syntax":                          {holds: []string{"default", "disable_single_arrow"}, otherwise: "write a lambda as lambda x: x + 1"},
		"old_implicit_casting":                   {holds: []string{"false"}, otherwise: "cast the value to VARCHAR", refuses: true},
		"preserve_identifier_case":               {holds: []string{"true"}, otherwise: "write the names in lower case", refuses: true},
		"calendar":                               {holds: []string{"gregorian"}, otherwise: "all dates are Gregorian", refuses: true},
		"explain_output":                         {holds: []string{"physical_only"}, otherwise: "EXPLAIN shows the optimized plan"},
		"preserve_insertion_order":               {holds: []string{"false"}, otherwise: "one node keeps the order of rows where it can, and only ORDER BY guarantees it"},
		"enable_profiling":                       {holds: []string{"false"}, otherwise: "EXPLAIN ANALYZE profiles a query"},
		"profiling_mode":                         {otherwise: "EXPLAIN ANALYZE profiles a query"},
		"enable_optimizer":                       {holds: []string{"true"}, otherwise: "the setting disabled_rules turns single rules off"},
		"default_null_order":                     {holds: []string{"nulls_last", "nulls last"}, otherwise: "write NULLS FIRST in ORDER BY", refuses: true},
		"default_order":                          {holds: []string{"asc", "ascending"}, otherwise: "write DESC in ORDER BY", refuses: true},
	}
)

// setInDialect binds SET and RESET. In DuckDB's dialect, they also take the common settings of DuckDB.
func (b *binder) setInDialect(stmt *pgquery.VariableSetStmt) (Statement, error) {
	bound, err := b.session().set(stmt)
	set, isSet := bound.(*Set)
	if err != nil || !isSet || len(set.Values) > 1 || !b.Semantics.Has(semantics.DuckDBListings) {
		return bound, err
	}
	switch set.Name {
	case "memory_limit", "max_memory":
		return b.setMemoryLimit(set)
	case "integer_division":
		set.Name = "skein.integer_division"
	case "schema":
		set.Name = "search_path"
		if slices.Equal(set.Values, []string{DuckDBSchema}) {
			set.Values = []string{b.ddl().creationSchema(DuckDBSchema)}
		}
	}
	inert, known := inertSettings[set.Name]
	switch {
	case !known:
		return set, nil
	case set.Reset || slices.Contains(inert.holds, strings.ToLower(set.Values[0])):
	case inert.refuses:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "the value %.100q of %s is not supported: %s", set.Values[0], set.Name, inert.otherwise)
	default:
		querybind.Notice(b.Resolver, fmt.Sprintf("the setting %s has no effect: %s", set.Name, inert.otherwise))
	}
	return &NoEffect{}, nil
}

var memorySize = regexp.MustCompile(`(?i)^\s*(\d{1,12}(?:\.\d+)?)\s*(?:([kmgt])(i?)b?|b|bytes?)\s*$`)

// setMemoryLimit turns DuckDB's limit into that of each query. DuckDB's units are powers of 1,000, unless they have an i.
func (b *binder) setMemoryLimit(set *Set) (*Set, error) {
	name := set.Name
	set.Name = "skein.query_memory"
	if set.Reset {
		return set, nil
	}
	if strings.HasSuffix(set.Values[0], "%") {
		return nil, b.Unsupported(-1, "a share of the machine's memory as %s", name).WithHint("Write a size such as '4GB'.")
	}
	parts := memorySize.FindStringSubmatch(set.Values[0])
	if parts == nil {
		return nil, sqlstate.New(sqlstate.InvalidParameter, "invalid value for %s: %.100q", name, set.Values[0]).
			WithHint("Write a size such as '4GB' or '512MiB'.")
	}
	bytes, _ := strconv.ParseFloat(parts[1], 64) // The pattern has checked the digits.
	base := 1000.0
	if parts[3] != "" {
		base = 1024
	}
	for range strings.Index(" kmgt", strings.ToLower(parts[2])) {
		bytes *= base
	}
	set.Values = []string{fmt.Sprintf("%.0fkB", bytes/1024)}
	querybind.Notice(b.Resolver, name+" limits each query of this session, as skein.query_memory does; "+
		"the variable SKEIN_MEMORY_LIMIT limits the server that starts with it")
	return set, nil
}
