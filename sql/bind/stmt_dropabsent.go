package bind

import (
	"cmp"
	"fmt"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// This file binds DROP for the kinds of objects that no statement can create. With IF EXISTS, it does nothing.

func init() {
	registerDDL((*ddlBinder).dropAbsent)
	registerDDL((*ddlBinder).dropDatabase)
	registerDDL((*ddlBinder).dropSubscription)
	registerDDL((*ddlBinder).dropTablespace)
	registerDDL((*ddlBinder).dropUserMapping)
}

// absentKinds has the names of those kinds.
var absentKinds = map[pgquery.ObjectType]string{
	pgquery.ObjectType_OBJECT_ACCESS_METHOD:   "access method",
	pgquery.ObjectType_OBJECT_AGGREGATE:       "aggregate",
	pgquery.ObjectType_OBJECT_CAST:            "cast",
	pgquery.ObjectType_OBJECT_COLLATION:       "collation",
	pgquery.ObjectType_OBJECT_CONVERSION:      "conversion",
	pgquery.ObjectType_OBJECT_EVENT_TRIGGER:   "event trigger",
	pgquery.ObjectType_OBJECT_FDW:             "foreign-data wrapper",
	pgquery.ObjectType_OBJECT_FOREIGN_SERVER:  "server",
	pgquery.ObjectType_OBJECT_FOREIGN_TABLE:   "foreign table",
	pgquery.ObjectType_OBJECT_LANGUAGE:        "language",
	pgquery.ObjectType_OBJECT_OPCLASS:         "operator class",
	pgquery.ObjectType_OBJECT_OPERATOR:        "operator",
	pgquery.ObjectType_OBJECT_OPFAMILY:        "operator family",
	pgquery.ObjectType_OBJECT_PUBLICATION:     "publication",
	pgquery.ObjectType_OBJECT_RULE:            "rule",
	pgquery.ObjectType_OBJECT_TRANSFORM:       "transform",
	pgquery.ObjectType_OBJECT_TRIGGER:         "trigger",
	pgquery.ObjectType_OBJECT_TSCONFIGURATION: "text search configuration",
	pgquery.ObjectType_OBJECT_TSDICTIONARY:    "text search dictionary",
	pgquery.ObjectType_OBJECT_TSPARSER:        "text search parser",
	pgquery.ObjectType_OBJECT_TSTEMPLATE:      "text search template",
}

// dropAbsent binds DROP of an object type that has no registration of its own.
func (b *ddlBinder) dropAbsent(stmt *pgquery.DropStmt) (*Ignored, error) {
	if absentKinds[stmt.RemoveType] == "" {
		return nil, b.Unsupported(-1, "DROP %s", syntax.ObjectName(stmt.RemoveType))
	}
	for _, n := range stmt.Objects {
		if err := b.dropAbsentObject(stmt, n); err != nil {
			return nil, err
		}
	}
	return &Ignored{}, nil
}

func (b *ddlBinder) dropAbsentObject(stmt *pgquery.DropStmt, n *pgquery.Node) error {
	kind, name := absentKinds[stmt.RemoveType], syntax.Strings(n.GetList().GetItems())
	switch stmt.RemoveType {
	case pgquery.ObjectType_OBJECT_TRIGGER, pgquery.ObjectType_OBJECT_RULE:
		return b.dropFromRelation(kind, name, stmt.MissingOk)
	case pgquery.ObjectType_OBJECT_FOREIGN_TABLE:
		return b.dropForeignTable(name, stmt.MissingOk)
	case pgquery.ObjectType_OBJECT_AGGREGATE, pgquery.ObjectType_OBJECT_OPERATOR:
		return b.dropWithArguments(stmt, n.GetObjectWithArgs())
	case pgquery.ObjectType_OBJECT_CAST:
		types := typeNames(n.GetList().GetItems())
		object := "cast from type " + types[0] + " to type " + types[1]
		if isBuiltInCast(types[0], types[1]) {
			return builtInError(b, object)
		}
		return b.skipMissing(sqlstate.UndefinedObject, object, stmt.MissingOk)
	case pgquery.ObjectType_OBJECT_TRANSFORM:
		return b.skipMissing(sqlstate.UndefinedObject, "transform for type "+typeNames(n.GetList().GetItems())[0], stmt.MissingOk)
	case pgquery.ObjectType_OBJECT_OPCLASS, pgquery.ObjectType_OBJECT_OPFAMILY:
		name = name[1:] // The list begins with the access method.
	}
	if word := n.GetString_(); word != nil {
		name = []string{word.Sval}
	}
	object := fmt.Sprintf("%s %q", kind, strings.Join(name, "."))
	if isBuiltInName(stmt.RemoveType, name) {
		return builtInError(b, object)
	}
	return b.skipMissing(sqlstate.UndefinedObject, object, stmt.MissingOk)
}

// skipMissing gives a notice that an object does not exist, or without ifExists returns that error.
func (b *ddlBinder) skipMissing(code sqlstate.Code, object string, ifExists bool) error {
	if !ifExists {
		return b.ErrorAt(code, -1, "%s does not exist", object).WithHint("Skein cannot create such objects. Write IF EXISTS, or remove the statement.")
	}
	b.notice(object + " does not exist, skipping")
	return nil
}

func builtInError(b *ddlBinder, object string) error {
	return b.ErrorAt(sqlstate.DependentObjects, -1, "cannot drop %s because it is required by the database system", object).WithHint("Remove the statement.")
}

// dropFromRelation binds the DROP of a trigger or a rule. Its name follows that of its relation.
func (b *ddlBinder) dropFromRelation(kind string, parts []string, ifExists bool) error {
	name := parts[len(parts)-1]
	relation, err := NameOf(parts[:len(parts)-1])
	if err != nil {
		return err
	}
	t, err := b.lookup.Resolver.Table(&pgquery.RangeVar{Schemaname: relation.Schema, Relname: relation.Name, Location: -1})
	switch {
	case isMissingRelation(err) && ifExists:
		return b.skipMissing(sqlstate.UndefinedTable, fmt.Sprintf("relation %q", relation.Name), ifExists)
	case err != nil:
		return err
	case kind == "rule" && name == "_RETURN" && t.View != nil:
		return b.ErrorAt(sqlstate.DependentObjects, -1, "cannot drop rule _RETURN because %s %s requires it", t.Kind(), t.QualifiedName()).WithHint("Drop the view.")
	}
	return b.skipMissing(sqlstate.UndefinedObject, fmt.Sprintf("%s %q for relation %q", kind, name, t.Name), ifExists)
}

func isMissingRelation(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.UndefinedTable || code == sqlstate.InvalidSchemaName
}

func (b *ddlBinder) dropForeignTable(parts []string, ifExists bool) error {
	name, err := NameOf(parts)
	if err != nil {
		return err
	}
	t, err := b.lookup.Resolver.Table(&pgquery.RangeVar{Schemaname: name.Schema, Relname: name.Name, Location: -1})
	switch {
	case err == nil:
		return b.ErrorAt(sqlstate.WrongObjectType, -1, "%s is a %s, not a foreign table", t.QualifiedName(), t.Kind())
	case !isMissingRelation(err):
		return err
	}
	return b.skipMissing(sqlstate.UndefinedObject, fmt.Sprintf("foreign table %q", name.Name), ifExists)
}

// dropWithArguments binds the DROP of an aggregate or an operator.
func (b *ddlBinder) dropWithArguments(stmt *pgquery.DropStmt, f *pgquery.ObjectWithArgs) error {
	name, types := syntax.Strings(f.Objname), typeNames(f.Objargs)
	object := fmt.Sprintf("%s %s(%s)", absentKinds[stmt.RemoveType], strings.Join(name, "."), strings.Join(types, ", "))
	if isBuiltInSignature(stmt.RemoveType, name, types) {
		return builtInError(b, object)
	}
	if stmt.RemoveType == pgquery.ObjectType_OBJECT_AGGREGATE {
		if function, err := b.functions().Find(f); err == nil {
			return b.ErrorAt(sqlstate.WrongObjectType, -1, "%s is not an aggregate", function).WithHint("Use DROP FUNCTION.")
		}
	}
	return b.skipMissing(sqlstate.UndefinedFunction, object, stmt.MissingOk)
}

// typeNames returns the names that a list of types has in pg_type. The missing operand of a prefix operator is "none".
func typeNames(types []*pgquery.Node) (names []string) {
	for _, n := range types {
		name, _ := unqualified(syntax.Strings(n.GetTypeName().GetNames()))
		if len(n.GetTypeName().GetArrayBounds()) > 0 {
			name = "_" + name
		}
		names = append(names, cmp.Or(name, "none"))
	}
	return names
}

func (b *ddlBinder) dropDatabase(stmt *pgquery.DropdbStmt) (*Ignored, error) {
	if !stmt.MissingOk || stmt.Dbname == parse.Database {
		return nil, b.Unsupported(-1, "the statement DROP DATABASE")
	}
	return &Ignored{OutsideTransaction: true}, b.skipMissing(sqlstate.InvalidCatalogName, fmt.Sprintf("database %q", stmt.Dbname), true)
}

func (b *ddlBinder) dropSubscription(stmt *pgquery.DropSubscriptionStmt) (*Ignored, error) {
	return &Ignored{}, b.skipMissing(sqlstate.UndefinedObject, fmt.Sprintf("subscription %q", stmt.Subname), stmt.MissingOk)
}

func (b *ddlBinder) dropTablespace(stmt *pgquery.DropTableSpaceStmt) (*Ignored, error) {
	object := fmt.Sprintf("tablespace %q", stmt.Tablespacename)
	if isBuiltInName(pgquery.ObjectType_OBJECT_TABLESPACE, []string{stmt.Tablespacename}) {
		return nil, b.ErrorAt(sqlstate.InsufficientPrivilege, -1, "permission denied for %s", object).WithHint("It is built in.")
	}
	return &Ignored{OutsideTransaction: true}, b.skipMissing(sqlstate.UndefinedObject, object, stmt.MissingOk)
}

func (b *ddlBinder) dropUserMapping(stmt *pgquery.DropUserMappingStmt) (*Ignored, error) {
	return &Ignored{}, b.skipMissing(sqlstate.UndefinedObject, fmt.Sprintf("server %q", stmt.Servername), stmt.MissingOk)
}
