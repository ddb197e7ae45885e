package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// schemaObjects are the grammar's names for what a catalog.Object describes.
var schemaObjects = []pgquery.ObjectType{pgquery.ObjectType_OBJECT_TYPE, pgquery.ObjectType_OBJECT_FUNCTION, pgquery.ObjectType_OBJECT_ROUTINE, pgquery.ObjectType_OBJECT_PROCEDURE}

func init() {
	registerDDL((*ddlBinder).dropObjects, schemaObjects...)
	registerDDL((*ddlBinder).renameObject, schemaObjects...)
	registerDDL((*ddlBinder).setObjectSchema, schemaObjects...)
	registerDDL((*ddlBinder).commentOnObject, schemaObjects...)
	registerDDL((*ddlBinder).alterObjectOwner, schemaObjects...)
}

// DefineObject creates a function or a type if its ID is 0, and otherwise changes it.
type DefineObject struct {
	Object catalog.Object
	// HasBody marks CREATE FUNCTION and CREATE PROCEDURE.
	HasBody bool
}

func (d *DefineObject) substitute(*substitution) (Statement, error) { return d, nil }

// DropObjects drops functions or types.
type DropObjects struct {
	Objects           []*catalog.Object
	IfExists, Cascade bool
}

func (d *DropObjects) substitute(*substitution) (Statement, error) { return d, nil }

// newObject returns an object that has only a schema and a name.
func (b *ddlBinder) newObject(parts []string) (catalog.Object, error) {
	name, err := NameOf(parts)
	o := catalog.Object{Schema: b.creationSchema(name.Schema), Name: name.Name}
	if err == nil && catalog.ReservedSchema(o.Schema) {
		err = b.Unsupported(-1, "a function or type in schema %q", o.Schema)
	}
	return o, err
}

// typeNamed finds a user-defined type.
func (b *ddlBinder) typeNamed(parts []string) (*catalog.Object, error) {
	found, err := b.lookup.Resolver.FindObjects(privilege.Type, parts, -1)
	switch {
	case err != nil:
		return nil, err
	case len(found) > 0:
		return found[0], nil
	case sqltype.IsBuiltIn(parts[len(parts)-1]):
		return nil, b.ErrorAt(sqlstate.WrongObjectType, -1, "type %q is built in", parts[len(parts)-1])
	}
	return nil, b.ErrorAt(sqlstate.UndefinedObject, -1, "type %q does not exist", strings.Join(parts, "."))
}

// object finds the function or type that a statement is about.
func (b *ddlBinder) object(n *pgquery.Node) (*catalog.Object, error) {
	if f := n.GetObjectWithArgs(); f != nil {
		return b.functions().Find(f)
	}
	if t := n.GetTypeName(); t != nil {
		if err := b.OnlyFields(t, "names", "typemod"); err != nil {
			return nil, err
		}
		return b.typeNamed(syntax.Strings(t.Names))
	}
	return b.typeNamed(syntax.Strings(n.GetList().GetItems()))
}

func (b *ddlBinder) dropObjects(stmt *pgquery.DropStmt) (*DropObjects, error) {
	out := &DropObjects{IfExists: stmt.MissingOk, Cascade: stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE}
	for _, n := range stmt.Objects {
		if macros := b.macrosNamed(n.GetObjectWithArgs()); len(macros) > 0 {
			out.Objects = append(out.Objects, macros...)
			continue
		}
		o, err := b.object(n)
		switch code := sqlstate.CodeOf(err); {
		case err == nil && stmt.RemoveType == pgquery.ObjectType_OBJECT_FUNCTION && o.IsProcedure():
			return nil, b.ErrorAt(sqlstate.WrongObjectType, -1, "%s is not a function", o.Signature()).WithHint("Use DROP PROCEDURE.")
		case err == nil && stmt.RemoveType == pgquery.ObjectType_OBJECT_PROCEDURE && !o.IsProcedure():
			return nil, b.ErrorAt(sqlstate.WrongObjectType, -1, "%s is not a procedure", o.Signature()).WithHint("Use DROP FUNCTION.")
		case err == nil:
			out.Objects = append(out.Objects, o)
		case !stmt.MissingOk || code != sqlstate.UndefinedObject && code != sqlstate.UndefinedFunction:
			return nil, err
		}
	}
	return out, nil
}

// alterObject changes a copy of an object.
func (b *ddlBinder) alterObject(n *pgquery.Node, change func(*catalog.Object)) (*DefineObject, error) {
	old, err := b.object(n)
	if err != nil {
		return nil, err
	}
	out := &DefineObject{Object: *old}
	change(&out.Object)
	return out, checkType(&out.Object)
}

func (b *ddlBinder) renameObject(stmt *pgquery.RenameStmt) (*DefineObject, error) {
	return b.alterObject(stmt.Object, func(o *catalog.Object) { o.Name = stmt.Newname })
}

func (b *ddlBinder) setObjectSchema(stmt *pgquery.AlterObjectSchemaStmt) (*DefineObject, error) {
	return b.alterObject(stmt.Object, func(o *catalog.Object) { o.Schema = stmt.Newschema })
}

func (b *ddlBinder) commentOnObject(stmt *pgquery.CommentStmt) (*DefineObject, error) {
	return b.alterObject(stmt.Object, func(o *catalog.Object) { o.Comment = stmt.Comment })
}

func (b *ddlBinder) securedObject(n *pgquery.Node) (privilege.Object, error) {
	o, err := b.object(n)
	if err != nil {
		return privilege.Object{}, err
	}
	return privilege.Object{Kind: o.Kind(), ID: uint64(o.ID)}, nil
}

func (b *ddlBinder) alterObjectOwner(stmt *pgquery.AlterOwnerStmt) (*ChangeAccess, error) {
	o, err := b.securedObject(stmt.Object)
	return b.roles.newOwner(stmt.Newowner, o), err
}
