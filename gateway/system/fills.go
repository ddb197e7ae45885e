package system

// fills has the function that produces each table's rows, by schema and name. The tables of the layout files named
// SCHEMA.empty.txt have none.
var fills = map[string]map[string]func(*State, *rows){
	Schema: {
		"activity": fillIntervals, "node_activity": fillNodeActivity, "cluster": fillCluster, "columns": fillColumns, "default_privileges": fillDefaults,
		"feeds": fillFeeds, "functions": fillFunctions, "grants": fillGrants, "health": fillHealth, "jobs": fillJobs, "linked_users": fillLinkedUsers,
		"mirrored_tables": fillMirroredTables, "mirrors": fillMirrors, "nodes": fillNodes, "queries": fillQueries, "ranges": fillRanges,
		"query_progress": fillQueryProgress, "recent_queries": fillRecentQueries, "replicas": fillReplicas, "role_limits": fillRoleLimits, "roles": fillOwnRoles,
		"settings": fillClusterSettings, "table_history": fillHistory, "tables": fillTables, "tablets": fillTablets,
		"materialized_views": fillRefreshes, "transactions": fillTransactions, "users": fillUsers, "versions": fillVersions,

		"duckdb_columns": fillDuckDBColumns, "duckdb_constraints": fillDuckDBConstraints, "duckdb_databases": fillDuckDBDatabases,
		"duckdb_extensions": fillDuckDBExtensions,
		"duckdb_functions":  fillDuckDBFunctions, "duckdb_indexes": fillDuckDBIndexes, "duckdb_schemas": fillDuckDBSchemas,
		"duckdb_sequences": fillDuckDBSequences, "duckdb_settings": fillDuckDBSettings, "duckdb_tables": fillDuckDBTables,
		"duckdb_views": fillDuckDBViews, "pragma_database_list": fillDatabaseList, "pragma_database_size": fillDatabaseSize,
		"pragma_platform": fillPlatform, "pragma_show_databases": oneRow, "pragma_show_tables": fillShownTables,
		"pragma_show_tables_expanded": fillExpandedTables, "pragma_version": fillLibraryVersion, "sqlite_master": fillSQLiteMaster,
	},
	informationSchema: {
		"administrable_role_authorizations": fillApplicableRoles(true), "applicable_roles": fillApplicableRoles(false),
		"character_sets": oneRow, "check_constraints": fillCheckConstraints,
		"collation_character_set_applicability": fillCollationCharacterSets, "collations": fillStandardCollations,
		"column_privileges": fillColumnPrivileges(true), "column_udt_usage": fillColumnTypeUsage, "columns": fillInformationColumns,
		"constraint_column_usage": fillConstraintColumnUsage, "constraint_table_usage": fillConstraintTableUsage,
		"column_domain_usage": fillColumnDomainUsage, "domain_constraints": fillDomainConstraints, "domain_udt_usage": fillDomainTypeUsage, "domains": fillDomains,
		"element_types": fillElementTypes, "enabled_roles": fillEnabledRoles, "information_schema_catalog_name": oneRow,
		"key_column_usage": fillKeyColumnUsage, "parameters": fillParameters, "referential_constraints": fillReferentialConstraints,
		"role_column_grants": fillColumnPrivileges(false), "role_routine_grants": fillRoutinePrivileges(false),
		"role_table_grants": fillTablePrivileges(false), "role_usage_grants": fillUsagePrivileges(false),
		"routine_privileges": fillRoutinePrivileges(true), "routines": fillRoutines, "schemata": fillSchemata,
		"sequences": fillInformationSequences, "table_constraints": fillTableConstraints, "table_privileges": fillTablePrivileges(true),
		"tables": fillInformationTables, "usage_privileges": fillUsagePrivileges(true), "view_column_usage": fillViewColumnUsage,
		"view_table_usage": fillViewTableUsage, "views": fillInformationViews,
	},
	ImplicitSchema: {
		"pg_am": fillAccessMethods, "pg_attrdef": fillAttrDef, "pg_attribute": fillAttribute, "pg_auth_members": fillAuthMembers,
		"pg_available_extension_versions": fillExtensionVersions, "pg_available_extensions": fillAvailableExtensions,
		"pg_class": fillClass, "pg_collation": emptyInFlight(fillCollations), "pg_constraint": fillConstraint, "pg_cursors": fillCursors,
		"pg_database": fillDatabase, "pg_db_role_setting": fillRoleSettings, "pg_default_acl": fillDefaultACLs, "pg_depend": fillDependencies,
		"pg_description": fillDescription, "pg_enum": fillEnum, "pg_extension": fillExtensions, "pg_group": fillGroups,
		"pg_index": fillIndex, "pg_indexes": fillIndexes, "pg_language": fillLanguages, "pg_locks": fillLocks, "pg_matviews": fillMaterializedViews,
		"pg_namespace": fillNamespace, "pg_opclass": fillOperatorClasses, "pg_opfamily": fillOperatorFamilies, "pg_policies": fillPolicies,
		"pg_policy": fillPolicy, "pg_prepared_statements": fillPrepared, "pg_proc": fillProc, "pg_rewrite": fillRewrite,
		"pg_roles": fillRoles, "pg_sequence": fillPgSequence, "pg_sequences": fillPgSequences, "pg_settings": fillSettings,
		"pg_shdescription": fillSharedDescription, "pg_stat_activity": fillActivity, "pg_stat_all_indexes": fillIndexStatistics,
		"pg_stat_all_tables": fillTableStatistics, "pg_stat_user_indexes": fillIndexStatistics, "pg_stat_user_tables": fillTableStatistics,
		"pg_statio_all_indexes": fillIndexStatistics, "pg_statio_all_tables": fillTableIO, "pg_statio_user_indexes": fillIndexStatistics,
		"pg_statio_user_tables": fillTableIO, "pg_stats": fillColumnStatistics, "pg_tables": fillPgTables,
		"pg_authid": fillAuthID, "pg_shdepend": fillRoleDependencies, "pg_stat_database": fillDatabaseStatistics, "pg_stat_gssapi": fillGSSStatus,
		"pg_stat_archiver": oneRow, "pg_stat_bgwriter": fillBackgroundWriter, "pg_stat_database_conflicts": fillRecoveryConflicts,
		"pg_stat_ssl": fillTLSStatus, "pg_statio_all_sequences": fillSequenceIO, "pg_statio_user_sequences": fillSequenceIO,
		"pg_tablespace": emptyInFlight(fillTablespaces), "pg_timezone_abbrevs": fillZoneAbbreviations, "pg_timezone_names": fillZoneNames,
		"pg_type": fillType, "pg_user": fillUser, "pg_views": fillPgViews,
	},
}

// oneRow fills a table whose only row consists of the layout's defaults.
func oneRow(_ *State, r *rows) { r.row() }

// emptyInFlight fills a table for PostgreSQL sessions only.
func emptyInFlight(fill func(*State, *rows)) func(*State, *rows) {
	return func(s *State, r *rows) {
		if s.PostgreSQL {
			fill(s, r)
		}
	}
}
