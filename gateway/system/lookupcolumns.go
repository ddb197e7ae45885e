package system

import "strings"

// lookupColumns has the columns by which the rows of each table are looked up. In each row that comes from a selected
// relation, such a column must have a key of that relation. Other rows, such as those of types, are always listed.
var lookupColumns = func() map[tableName]map[string]keyKind {
	all := map[tableName]map[string]keyKind{}
	type columns = map[string]keyKind
	add := func(schema, tables string, c columns) {
		for name := range strings.FieldsSeq(tables) {
			all[tableName{schema, name}] = c
		}
	}
	ofTable := columns{"table_schema": bySchema, "table_name": byName}
	add(Schema, "columns feeds materialized_views ranges table_history tables tablets", ofTable)

	add(informationSchema, "column_domain_usage column_privileges column_udt_usage columns role_column_grants role_table_grants table_privileges tables views", ofTable)
	add(informationSchema, "key_column_usage table_constraints",
		columns{"table_schema": bySchema, "table_name": byName, "constraint_schema": bySchema, "constraint_name": byName})
	add(informationSchema, "check_constraints constraint_column_usage constraint_table_usage referential_constraints",
		columns{"constraint_schema": bySchema, "constraint_name": byName})
	add(informationSchema, "element_types role_usage_grants usage_privileges", columns{"object_schema": bySchema, "object_name": byName})
	add(informationSchema, "schemata", columns{"schema_name": bySchema})
	add(informationSchema, "sequences", columns{"sequence_schema": bySchema, "sequence_name": byName})
	add(informationSchema, "view_column_usage view_table_usage", columns{"view_schema": bySchema, "view_name": byName})

	add(ImplicitSchema, "pg_attrdef", columns{"oid": byOID, "adrelid": byOID})
	add(ImplicitSchema, "pg_attribute", columns{"attrelid": byOID})
	add(ImplicitSchema, "pg_authid", columns{"oid": byOID, "rolname": byName})
	add(ImplicitSchema, "pg_class", columns{"oid": byOID, "relname": byName, "relnamespace": bySchema})
	add(ImplicitSchema, "pg_constraint", columns{"oid": byOID, "conrelid": byOID, "conname": byName, "connamespace": bySchema, "confrelid": byReference})
	add(ImplicitSchema, "pg_depend", columns{"objid": byOID, "refobjid": byReference})
	add(ImplicitSchema, "pg_description", columns{"objoid": byOID})
	add(ImplicitSchema, "pg_index", columns{"indexrelid": byOID, "indrelid": byOID})
	add(ImplicitSchema, "pg_indexes", columns{"schemaname": bySchema, "tablename": byName, "indexname": byName})
	add(ImplicitSchema, "pg_matviews", columns{"schemaname": bySchema, "matviewname": byName})
	add(ImplicitSchema, "pg_namespace", columns{"oid": bySchema, "nspname": bySchema})
	add(ImplicitSchema, "pg_policies pg_stats pg_tables", columns{"schemaname": bySchema, "tablename": byName})
	add(ImplicitSchema, "pg_policy", columns{"oid": byOID, "polrelid": byOID})
	add(ImplicitSchema, "pg_proc", columns{"oid": byOID, "proname": byName})
	add(ImplicitSchema, "pg_rewrite", columns{"oid": byOID, "ev_class": byOID})
	add(ImplicitSchema, "pg_sequence", columns{"seqrelid": byOID})
	add(ImplicitSchema, "pg_sequences", columns{"schemaname": bySchema, "sequencename": byName})
	add(ImplicitSchema, "pg_shdepend", columns{"objid": byOID})
	add(ImplicitSchema, "pg_stat_all_indexes pg_stat_user_indexes pg_statio_all_indexes pg_statio_user_indexes",
		columns{"relid": byOID, "indexrelid": byOID, "schemaname": bySchema, "relname": byName, "indexrelname": byName})
	add(ImplicitSchema, "pg_stat_all_tables pg_stat_user_tables pg_statio_all_tables pg_statio_user_tables pg_statio_all_sequences pg_statio_user_sequences",
		columns{"relid": byOID, "schemaname": bySchema, "relname": byName})
	add(ImplicitSchema, "pg_type", columns{"oid": byOID, "typrelid": byOID, "typname": byName, "typnamespace": bySchema})
	add(ImplicitSchema, "pg_views", columns{"schemaname": bySchema, "viewname": byName})
	return all
}()

// listsSchemas reports whether a table has a row for each schema, and none for relations.
func listsSchemas(t tableName) bool { return t.name == "pg_namespace" || t.name == "schemata" }
