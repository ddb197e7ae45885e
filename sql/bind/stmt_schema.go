package bind

import (
	"cmp"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/privilege"
	"skein/sql/internal/syntax"
)

func init() {
	registerDDL((*ddlBinder).createSchema)
	registerDDL((*ddlBinder).dropSchema, pgquery.ObjectType_OBJECT_SCHEMA)
	registerDDL((*ddlBinder).renameSchema, pgquery.ObjectType_OBJECT_SCHEMA)
}

// CreateSchema makes a schema.
type CreateSchema struct {
	Name        string
	IfNotExists bool
	Owner       string // "" is the current role
}

func (c *CreateSchema) substitute(*substitution) (Statement, error) { return c, nil }

// DropSchema drops schemas, and with Cascade also the tables in them. Without IfExists, it drops none unless all exist.
type DropSchema struct {
	Names    []string
	IfExists bool
	Cascade  bool
}

func (d *DropSchema) substitute(*substitution) (Statement, error) { return d, nil }

// RenameSchema is ALTER SCHEMA ... RENAME TO.
type RenameSchema struct{ Name, NewName string }

func (r *RenameSchema) substitute(*substitution) (Statement, error) { return r, nil }

func (b *ddlBinder) renameSchema(stmt *pgquery.RenameStmt) (*RenameSchema, error) {
	return &RenameSchema{Name: stmt.Subname, NewName: stmt.Newname}, nil
}

func (b *ddlBinder) createSchema(stmt *pgquery.CreateSchemaStmt) (*CreateSchema, error) {
	if len(stmt.SchemaElts) > 0 {
		return nil, b.Unsupported(-1, "creating tables in CREATE SCHEMA").WithHint("Create them afterwards.")
	}
	if err := b.OnlyFields(stmt, "schemaname", "if_not_exists", "authrole"); err != nil {
		return nil, err
	}
	out := &CreateSchema{Name: stmt.Schemaname, IfNotExists: stmt.IfNotExists}
	if stmt.Authrole != nil {
		out.Owner = cmp.Or(b.roles.roleName(stmt.Authrole), privilege.Anonymous)
		out.Name = cmp.Or(out.Name, out.Owner)
	}
	return out, nil
}

func (b *ddlBinder) dropSchema(s *pgquery.DropStmt) (*DropSchema, error) {
	if err := b.OnlyFields(s, "objects", "remove_type", "behavior", "missing_ok"); err != nil {
		return nil, err
	}
	return &DropSchema{
		Names: syntax.Strings(s.Objects), IfExists: s.MissingOk, Cascade: s.Behavior == pgquery.DropBehavior_DROP_CASCADE,
	}, nil
}
