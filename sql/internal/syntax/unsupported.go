package syntax

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/reflect/protoreflect"

	"skein/sqlstate"
)

// OnlyFields fails if m sets a protobuf field other than the handled ones. It ignores
// locations and enums at their default values.
func (r *Reporter) OnlyFields(m protoreflect.ProtoMessage, handled ...string) error {
	var refused *sqlstate.Error
	msg := m.ProtoReflect()
	msg.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		name := string(f.Name())
		if name == "location" || slices.Contains(handled, name) || isDefaultTablespace(name, v) {
			return true
		}
		if f.Kind() == protoreflect.EnumKind && neutralEnum(string(f.Enum().Values().ByNumber(v.Enum()).Name())) {
			return true
		}
		refused = r.Unsupported(fieldLocation(f, v), "%s", construct(string(msg.Descriptor().Name()), name))
		if name == "catalogname" {
			refused = refused.WithHint("SHOW CATALOGS lists the Iceberg catalogs. Queries read their tables, and COPY TO 'iceberg://catalog/namespace/table' writes them.")
		}
		return false
	})
	if refused != nil {
		if refused.Position == 0 {
			refused = refused.At(r.stmt.Position(messageLocation(msg)))
		}
		return refused
	}
	return nil
}

// isDefaultTablespace reports whether a field names the tablespace that every relation has. Generated scripts spell it out.
func isDefaultTablespace(field string, v protoreflect.Value) bool {
	return slices.Contains([]string{"tablespacename", "table_space", "table_space_name", "indexspace"}, field) && v.String() == "pg_default"
}

// neutralEnum reports whether an enum value is what the grammar sets when the
// text says nothing.
func neutralEnum(value string) bool {
	switch value {
	case "LIMIT_OPTION_DEFAULT", "LIMIT_OPTION_COUNT", "SETOP_NONE", "ONCOMMIT_NOOP", "OVERRIDING_NOT_SET",
		"DEFELEM_UNSPEC", "CTEMATERIALIZE_DEFAULT", "COERCE_EXPLICIT_CALL", "COERCE_SQL_SYNTAX", "DROP_RESTRICT":
		return true
	}
	return false
}

// construct names what a field of a syntax node stands for, in SQL's words.
func construct(message, field string) string {
	switch message + "." + field {
	case "SelectStmt.into_clause":
		return "SELECT INTO inside another statement"
	case "SelectStmt.window_clause":
		return "WINDOW"
	case "SelectStmt.locking_clause":
		return "FOR UPDATE or FOR SHARE in this place"
	case "SelectStmt.limit_option":
		return "FETCH FIRST ... WITH TIES"
	case "SortBy.use_op", "SortBy.sortby_dir":
		return "ORDER BY ... USING"
	case "FuncCall.agg_order":
		return "ORDER BY in an aggregate"
	case "FuncCall.agg_filter":
		return "FILTER on a function that is not an aggregate"
	case "FuncCall.agg_within_group":
		return "WITHIN GROUP"
	case "FuncCall.func_variadic":
		return "VARIADIC"
	case "FuncCall.agg_distinct":
		return "DISTINCT in a function that is not an aggregate"
	case "RangeVar.catalogname":
		return "a table of another database"
	case "InferClause.where_clause":
		return "ON CONFLICT (...) WHERE"
	case "CreateStmt.inh_relations":
		return "INHERITS"
	case "CreateStmt.of_typename":
		return "CREATE TABLE OF"
	case "CreateStmt.tablespacename", "IndexStmt.table_space":
		return "TABLESPACE"
	case "IndexElem.opclassopts":
		return "an option of an operator class"
	case "PartitionElem.opclass":
		return "an operator class in PARTITION BY"
	case "PartitionElem.expr":
		return "an expression in PARTITION BY"
	case "ColumnDef.storage_name":
		return "STORAGE"
	case "Constraint.deferrable", "Constraint.initdeferred":
		return "a deferrable constraint"
	case "Constraint.indexname":
		return "USING INDEX"
	case "Constraint.including":
		return "INCLUDE"
	case "Constraint.options":
		return "WITH on a constraint"
	case "Constraint.indexspace":
		return "USING INDEX TABLESPACE"
	case "ResTarget.indirection":
		return "a subscript or field in the column list of INSERT"
	case "TypeName.setof":
		return "SETOF"
	case "TypeName.pct_type":
		return "%TYPE"
	}
	return strings.ToUpper(strings.ReplaceAll(field, "_", " "))
}

// UnsupportedNode returns the FeatureNotSupported error for a node. The message is
// prefix and the SQL name of the node.
func (r *Reporter) UnsupportedNode(n *pgquery.Node, prefix string) error {
	name := "this syntax"
	n.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		name = NodeName(string(v.Message().Descriptor().Name()))
		return false
	})
	if define := n.GetDefineStmt(); define != nil {
		name += " " + ObjectName(define.Kind)
	}
	return r.Unsupported(Location(n), "%s%s", prefix, name)
}

// NodeName returns the SQL name of a node type, such as CREATE INDEX for "IndexStmt".
func NodeName(message string) string {
	switch message {
	case "SubLink":
		return "a subquery in an expression"
	case "A_ArrayExpr":
		return "ARRAY[...]"
	case "A_Indirection":
		return "a subscript or field selection"
	case "RowExpr":
		return "a row constructor"
	case "GroupingSet":
		return "GROUPING SETS, ROLLUP or CUBE"
	case "GroupingFunc":
		return "GROUPING"
	case "SQLValueFunction":
		return "CURRENT_DATE, CURRENT_TIMESTAMP or their like"
	case "NamedArgExpr":
		return "a named argument"
	case "CurrentOfExpr":
		return "WHERE CURRENT OF"
	case "RangeFunction":
		return "a function in FROM"
	case "RangeTableFunc":
		return "XMLTABLE"
	case "IndexStmt":
		return "CREATE INDEX"
	case "ViewStmt":
		return "CREATE VIEW"
	case "CreateTableAsStmt":
		return "CREATE TABLE AS"
	case "RuleStmt":
		return "CREATE RULE"
	case "DefineStmt":
		return "CREATE"
	case "CreatedbStmt":
		return "CREATE DATABASE"
	case "DropdbStmt":
		return "DROP DATABASE"
	case "AlterTSConfigurationStmt", "AlterTSDictionaryStmt":
		return "ALTER TEXT SEARCH"
	case "CompositeTypeStmt":
		return "CREATE TYPE ... AS (...)"
	case "CreateRangeStmt":
		return "CREATE TYPE ... AS RANGE"
	case "CreateTableSpaceStmt":
		return "CREATE TABLESPACE"
	case "CreateAmStmt":
		return "CREATE ACCESS METHOD"
	case "CreateFdwStmt":
		return "CREATE FOREIGN DATA WRAPPER"
	case "AlterFdwStmt":
		return "ALTER FOREIGN DATA WRAPPER"
	case "CreateForeignServerStmt":
		return "CREATE SERVER"
	case "AlterForeignServerStmt":
		return "ALTER SERVER"
	case "CreateOpClassStmt":
		return "CREATE OPERATOR CLASS"
	case "CreateOpFamilyStmt":
		return "CREATE OPERATOR FAMILY"
	case "AlterOpFamilyStmt":
		return "ALTER OPERATOR FAMILY"
	case "AlterExtensionContentsStmt":
		return "ALTER EXTENSION ... ADD or DROP"
	case "AlterObjectDependsStmt":
		return "ALTER ... DEPENDS ON EXTENSION"
	case "XmlSerialize":
		return "XMLSERIALIZE"
	}
	message = strings.Replace(message, "Trig", "Trigger", 1)
	var out strings.Builder
	for i, r := range strings.TrimSuffix(strings.TrimSuffix(message, "Stmt"), "Expr") {
		if i > 0 && r >= 'A' && r <= 'Z' {
			out.WriteByte(' ')
		}
		out.WriteRune(r)
	}
	return strings.ToUpper(out.String())
}

// objectNames has the object types that the parser does not name as SQL does.
var objectNames = map[pgquery.ObjectType]string{
	pgquery.ObjectType_OBJECT_DOMCONSTRAINT:  "CONSTRAINT",
	pgquery.ObjectType_OBJECT_FDW:            "FOREIGN DATA WRAPPER",
	pgquery.ObjectType_OBJECT_FOREIGN_SERVER: "SERVER",
	pgquery.ObjectType_OBJECT_LARGEOBJECT:    "LARGE OBJECT",
	pgquery.ObjectType_OBJECT_MATVIEW:        "MATERIALIZED VIEW",
	pgquery.ObjectType_OBJECT_OPCLASS:        "OPERATOR CLASS",
	pgquery.ObjectType_OBJECT_OPFAMILY:       "OPERATOR FAMILY",
	pgquery.ObjectType_OBJECT_PARAMETER_ACL:  "PARAMETER",
	pgquery.ObjectType_OBJECT_STATISTIC_EXT:  "STATISTICS",
	pgquery.ObjectType_OBJECT_TABCONSTRAINT:  "CONSTRAINT",
}

// ObjectName returns the SQL name of an object type, such as TABLE.
func ObjectName(t pgquery.ObjectType) string {
	if name, listed := objectNames[t]; listed {
		return name
	}
	name := strings.Replace(t.String(), "OBJECT_TS", "TEXT_SEARCH_", 1)
	return strings.ReplaceAll(strings.TrimPrefix(name, "OBJECT_"), "_", " ")
}

// CheckTableRef fails if a table reference has more than a name and the handled fields.
// ONLY changes nothing, because no table has children.
func (r *Reporter) CheckTableRef(table *pgquery.RangeVar, handled ...string) error {
	switch table.Relpersistence {
	case "t":
		return r.Unsupported(table.Location, "a temporary table")
	case "u":
		return r.Unsupported(table.Location, "an unlogged table")
	}
	return r.OnlyFields(table, append(handled, "schemaname", "relname", "inh", "relpersistence")...)
}
