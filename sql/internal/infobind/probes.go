package infobind

import (
	"fmt"
	"strconv"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/semantics"
	"skein/planner"
	"skein/sqlstate"
)

// probes are the formulas by which administration tools ask about the server and their connection.
var probes = map[string]string{
	"pg_postmaster_start_time": "current_setting('skein.start_time')::timestamptz",
	"pg_conf_load_time":        "current_setting('skein.start_time')::timestamptz", // A gateway reads its configuration once.
	"inet_server_addr":         "nullif(current_setting('skein.server_address'), '')",
	"inet_server_port":         "nullif(current_setting('port')::integer, 0)",
	"inet_client_addr":         "nullif(current_setting('skein.client_address'), '')",
	"inet_client_port":         "nullif(current_setting('skein.client_port')::integer, 0)",

	// Skein has no standby, JIT compiler, logging collector or trigger.
	"pg_is_wal_replay_paused":       "false",
	"pg_last_wal_receive_lsn":       "NULL::text",
	"pg_last_wal_replay_lsn":        "NULL::text",
	"pg_last_xact_replay_timestamp": "NULL::timestamptz",
	"pg_jit_available":              "false",
	"pg_current_logfile":            "NULL::text",
	"pg_trigger_depth":              "0::integer",

	// Each tablet has a log of its own, so no position describes the database.
	"pg_current_wal_lsn":        "NULL::text",
	"pg_current_wal_flush_lsn":  "NULL::text",
	"pg_current_wal_insert_lsn": "NULL::text",

	// The statistics views are always current. An empty text stands for void.
	"pg_stat_clear_snapshot":   "''::text",
	"pg_stat_force_next_flush": "''::text",

	// PostgreSQL defines these views by the functions. Here the views come first.
	"pg_show_all_settings":    rowsOf("pg_settings", "*"),
	"pg_timezone_names":       rowsOf("pg_timezone_names", "*"),
	"pg_timezone_abbrevs":     rowsOf("pg_timezone_abbrevs", "*"),
	"pg_prepared_statement":   rowsOf("pg_prepared_statements", "*"),
	"pg_cursor":               rowsOf("pg_cursors", "*"),
	"pg_lock_status":          rowsOf("pg_locks", "*"),
	"pg_available_extensions": rowsOf("pg_available_extensions", "name, default_version, comment"),
	"pg_available_extension_versions": rowsOf("pg_available_extension_versions",
		"name, version, superuser, trusted, relocatable, schema, requires, comment"),
}

// rowsOf returns the formula of a function that returns some columns of a system view.
func rowsOf(view, columns string) string {
	return "unnest(ARRAY(SELECT _view_row FROM (SELECT " + columns + " FROM pg_catalog." + view + ") _view_row))"
}

// statementCall binds the functions that a statement can call, and a stored definition cannot. It returns nil for
// other calls.
func statementCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	var bind func(*Binder, string, *pgquery.FuncCall) (planner.Expr, error)
	switch {
	case probes[name] != "":
		bind = probeCall
	case name == "pg_reload_conf":
		bind = reloadConfiguration
	case name == "pg_lsn":
		bind = logPosition
	case name == "pg_wal_lsn_diff":
		bind = logDistance
	case name == "pg_tablespace_size":
		bind = tablespaceSize
	case name == "to_regprocedure" && b.Semantics.Has(semantics.PostgresCatalog):
		bind = signatureCall
	case (name == "to_regoper" || name == "to_regoperator") && b.Semantics.Has(semantics.PostgresCatalog):
		bind = operatorCall
	case name == "txid_current" || name == "pg_current_xact_id":
		bind = transactionNumberCall
	case name == "mxid_age" && b.Semantics.Has(semantics.PostgresCatalog):
		bind = multiXactAge
	case name == "pg_indexam_has_property":
		bind = methodProperty
	case isCastFunction(name) && len(f.Args) == 1 && b.Semantics.Has(semantics.PostgresCatalog):
		bind = castCall
	default:
		return nil, nil
	}
	b.NoteNewForm() // A user may have defined the function for an earlier release.
	if b.caller.InView || b.caller.InTable {
		err := b.Unsupported(f.Location, "function %s in a definition", name)
		if isCastFunction(name) {
			return nil, err.WithHint("Write CAST(x AS %s).", name)
		}
		return nil, err.WithHint("Call it in the statement itself.")
	}
	return bind(b, name, f)
}

func probeCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	return b.formulaCall(name, formula{0, always(probes[name])}, f)
}

// reloadConfiguration binds pg_reload_conf. It returns false where PostgreSQL would deny the call.
func reloadConfiguration(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if client := b.env.Session.Notices; client != nil {
		client.Notice("pg_reload_conf has no effect: a process reads its configuration only when it starts")
	}
	return b.formulaCall(name, formula{0, always("current_setting('is_superuser') = 'on'")}, f)
}

// lsnHalf returns the formula of the high (1) or the low (2) 32 bits of a position in PostgreSQL's WAL, such as 16/B374D848.
func lsnHalf(param string, half int) string {
	return fmt.Sprintf("('0x' || split_part(%s::text, '/', %d))::bigint", param, half)
}

// logPosition binds pg_lsn. Skein lacks that type, so the result is its text.
func logPosition(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	return b.formulaCall(name, formula{1, always(fmt.Sprintf("upper(to_hex(%s) || '/' || to_hex(%s))", lsnHalf("$1", 1), lsnHalf("$1", 2)))}, f)
}

// logDistance binds pg_wal_lsn_diff: the bytes between two positions.
func logDistance(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	const distance = "(%s - %s)::numeric(20) * 4294967296 + (%s - %s)"
	return b.formulaCall(name, formula{2, always(fmt.Sprintf(distance, lsnHalf("$1", 1), lsnHalf("$2", 1), lsnHalf("$1", 2), lsnHalf("$2", 2)))}, f)
}

// methodProperty binds pg_indexam_has_property, by the OIDs of btree, hash, gist, gin and brin.
func methodProperty(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	return b.formulaCall(name, formula{2, always(`CASE WHEN $1::oid IN (403, 405, 783, 2742, 3580) THEN CASE lower($2::text)
		WHEN 'can_order' THEN $1::oid = 403 WHEN 'can_unique' THEN $1::oid = 403 WHEN 'can_multi_col' THEN $1::oid <> 405
		WHEN 'can_exclude' THEN $1::oid IN (403, 405, 783) WHEN 'can_include' THEN $1::oid IN (403, 783) END END`)}, f)
}

// tablespaceSize binds pg_tablespace_size. The only tablespace holds the whole database.
func tablespaceSize(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if err := b.plainCall(name, f, 1); err != nil {
		return nil, err
	}
	if given := f.Args[0].GetAConst().GetSval(); given != nil && given.Sval != "pg_default" {
		if _, err := strconv.Atoi(given.Sval); err != nil {
			return nil, b.ErrorAt(sqlstate.UndefinedObject, f.Location, "tablespace %q does not exist", given.Sval).WithHint("The only one is pg_default.")
		}
	}
	return b.formulaCall(name, formula{1, always("CASE WHEN $1::text IN ('pg_default', '1663') THEN pg_database_size(current_database()) END")}, f)
}
