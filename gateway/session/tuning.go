package session

import (
	"slices"
	"strconv"
	"strings"
)

// tuning has the settings by which PostgreSQL's planner, memory, vacuum and log are tuned. None can change a result, so
// each checks its value and has no effect. The list is never written to.
var tuning = slices.Concat([]variable{
	choice("compute_query_id", noEffect, "auto", "regress", "on", "off"),
	choice("constraint_exclusion", noEffect, "partition", "on", "off"),
	choice("debug_parallel_query", noEffect, "off", "on", "regress"),
	choice("default_toast_compression", noEffect, "pglz", "lz4"),
	choice("force_parallel_mode", noEffect, "off", "on", "regress"),
	choice("log_error_verbosity", noEffect, "default", "terse", "verbose"),
	choice("log_min_error_statement", noEffect, slices.Concat([]string{"error", "fatal", "panic"}, messageLevels)...),
	choice("log_min_messages", noEffect, slices.Concat([]string{"warning", "fatal", "panic"}, messageLevels)...),
	choice("log_statement", noEffect, "none", "ddl", "mod", "all"),
	choice("plan_cache_mode", noEffect, "auto", "force_generic_plan", "force_custom_plan"),
	choice("stats_fetch_consistency", noEffect, "cache", "none", "snapshot"),
	choice("wal_compression", noEffect, "off", "on", "pglz", "lz4", "zstd"),

	amount("backend_flush_after", "0", "8kB", pageUnits),
	amount("client_connection_check_interval", "0", "ms", timeUnits),
	amount("deadlock_timeout", "1s", "ms", timeUnits),
	amount("effective_cache_size", "4GB", "kB", memoryUnits),
	amount("gin_pending_list_limit", "4MB", "kB", memoryUnits),
	amount("io_combine_limit", "128kB", "8kB", pageUnits),
	amount("logical_decoding_work_mem", "64MB", "kB", memoryUnits),
	amount("maintenance_work_mem", "64MB", "kB", memoryUnits),
	amount("max_stack_depth", "2MB", "kB", memoryUnits),
	amount("min_parallel_index_scan_size", "512kB", "8kB", pageUnits),
	amount("min_parallel_table_scan_size", "8MB", "8kB", pageUnits),
	amount("tcp_user_timeout", "0", "ms", timeUnits),
	amount("temp_buffers", "8MB", "kB", memoryUnits),
	amount("vacuum_buffer_usage_limit", "2MB", "kB", memoryUnits),
	amount("vacuum_cost_delay", "0", "ms", timeUnits),
	amount("wal_skip_threshold", "2MB", "kB", memoryUnits),

	orDisabled(amount("log_min_duration_sample", disabled, "ms", timeUnits)),
	orDisabled(amount("log_min_duration_statement", disabled, "ms", timeUnits)),
	orDisabled(amount("log_parameter_max_length", disabled, "B", memoryUnits)),
	orDisabled(amount("log_temp_files", disabled, "kB", memoryUnits)),
	orDisabled(ignoredReal("jit_above_cost", "100000")),
	orDisabled(ignoredReal("jit_inline_above_cost", "500000")),
	orDisabled(ignoredReal("jit_optimize_above_cost", "500000")),
}, ignored(`geqo=on jit=off jit_expressions=on jit_tuple_deforming=on parallel_leader_participation=on synchronize_seqscans=on

	enable_async_append=on enable_bitmapscan=on enable_gathermerge=on enable_group_by_reordering=on enable_hashagg=on enable_hashjoin=on
	enable_incremental_sort=on enable_indexonlyscan=on enable_indexscan=on enable_material=on enable_memoize=on enable_mergejoin=on
	enable_nestloop=on enable_parallel_append=on enable_parallel_hash=on enable_partition_pruning=on enable_partitionwise_aggregate=off
	enable_partitionwise_join=off enable_presorted_aggregate=on enable_seqscan=on enable_sort=on enable_tidscan=on

	debug_pretty_print=on debug_print_parse=off debug_print_plan=off debug_print_rewritten=off event_triggers=on log_duration=off
	log_executor_stats=off log_lock_waits=off log_parser_stats=off log_planner_stats=off log_statement_stats=off trace_sort=off
	track_io_timing=off track_wal_io_timing=off

	commit_delay=0 commit_siblings=5 default_statistics_target=100 effective_io_concurrency=1 from_collapse_limit=8 geqo_effort=5
	geqo_generations=0 geqo_pool_size=0 geqo_threshold=12 join_collapse_limit=8 maintenance_io_concurrency=10
	max_parallel_maintenance_workers=2 max_parallel_workers=8 max_parallel_workers_per_gather=2

	vacuum_cost_limit=200 vacuum_cost_page_dirty=20 vacuum_cost_page_hit=1 vacuum_cost_page_miss=2 vacuum_failsafe_age=1600000000
	vacuum_freeze_min_age=50000000 vacuum_freeze_table_age=150000000 vacuum_multixact_failsafe_age=1600000000
	vacuum_multixact_freeze_min_age=5000000 vacuum_multixact_freeze_table_age=150000000

	cpu_index_tuple_cost=0.005 cpu_operator_cost=0.0025 cpu_tuple_cost=0.01 cursor_tuple_fraction=0.1 geqo_seed=0.0 geqo_selection_bias=2.0
	hash_mem_multiplier=2.0 log_statement_sample_rate=1.0 log_transaction_sample_rate=0.0 parallel_setup_cost=1000.0
	parallel_tuple_cost=0.1 random_page_cost=4.0 recursive_worktable_factor=10.0 seq_page_cost=1.0`))

// pageUnits are the units of a setting that counts pages. The unit 8kB comes last, so that no value is spelled in it.
var pageUnits = append(slices.Clone(memoryUnits), unit{"8kB", 8 << 10})

// disabled is the value that turns a threshold off.
const disabled = "-1"

// orDisabled lets a setting of stored also take the value disabled.
func orDisabled(v variable) variable {
	set := v.set
	v.set = func(s *Settings, values []string) error {
		if x, err := strconv.ParseFloat(strings.TrimSpace(values[0]), 64); err != nil || x != -1 {
			return set(s, values)
		}
		s.putText(v.name, disabled)
		return nil
	}
	return v
}

// monitored has the read-only settings that PostgreSQL's monitors compare their figures with.
var monitored = []variable{
	constant("archive_mode", "whether the server archives PostgreSQL's WAL, which skein backup --follow does not need", "off"),
	constant("autovacuum", "whether space is freed and statistics are updated in the background", "on"),
	constant("autovacuum_freeze_max_age", "age that relfrozenxid never reaches", "200000000"),
	constant("autovacuum_max_workers", "PostgreSQL's default, which does not limit compaction", "3"),
	constant("autovacuum_multixact_freeze_max_age", "age that relminmxid never reaches", "400000000"),
	constant("data_checksums", "whether stored data has checksums", "on"),
	constant("max_locks_per_transaction", "PostgreSQL's default, which limits nothing", "64"),
	constant("max_pred_locks_per_transaction", "PostgreSQL's default, which limits nothing", "64"),
	constant("superuser_reserved_connections", "sessions of max_connections that only superusers may use", "0"),
	constant("track_activities", "whether pg_stat_activity shows the running statements", "on"),
}
