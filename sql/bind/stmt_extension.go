package bind

import (
	"cmp"
	"fmt"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/extension"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	registerDDL(createExtension)
	registerDDL(updateExtension)
	registerDDL(moveExtension, pgquery.ObjectType_OBJECT_EXTENSION)
	registerDDL(commentOnExtension, pgquery.ObjectType_OBJECT_EXTENSION)
	registerDDL(dropExtensions, pgquery.ObjectType_OBJECT_EXTENSION)
}

// AvailableExtensions lists what CREATE EXTENSION can install.
func AvailableExtensions() []catalog.Extension { return slices.Clone(extension.Available) }

// PreinstalledExtension returns plpgsql, which every database has.
func PreinstalledExtension() catalog.Extension { return extension.PLpgSQL }

// CreateExtension creates the functions of an extension.
type CreateExtension struct {
	Name        string
	Functions   []catalog.Object
	IfNotExists bool
}

func (c *CreateExtension) substitute(*substitution) (Statement, error) { return c, nil }

// AlterExtension changes the functions of an extension.
type AlterExtension struct {
	Name    string
	Schema  string  // "" keeps it
	Comment *string // nil keeps it
}

func (a *AlterExtension) substitute(*substitution) (Statement, error) { return a, nil }

// DropExtensions drops the functions of extensions.
type DropExtensions struct {
	Names             []string
	IfExists, Cascade bool
}

func (d *DropExtensions) substitute(*substitution) (Statement, error) { return d, nil }

// availableExtension finds an extension in the version that the options name. It also returns their schema, or "".
func availableExtension(b *ddlBinder, name string, options []*pgquery.Node) (x catalog.Extension, schema string, _ error) {
	known := append(AvailableExtensions(), extension.PLpgSQL, extension.StatementTotals)
	at := slices.IndexFunc(known, func(x catalog.Extension) bool { return x.Name == name })
	if at < 0 {
		return x, "", b.ErrorAt(sqlstate.FeatureNotSupported, -1, "extension %q is not available", name).
			WithHint(`Skein has only "uuid-ossp", btree_gin, and parts of pg_trgm and pgcrypto. Remove the statement, and what needs the extension.`)
	}
	x, given := known[at], map[string]string{}
	for _, n := range options {
		def := n.GetDefElem()
		if _, twice := given[def.Defname]; twice {
			return x, "", b.ErrorAt(sqlstate.SyntaxError, def.Location, "conflicting or redundant options")
		}
		given[def.Defname] = def.Arg.GetString_().GetSval()
	}
	if version, ok := given["new_version"]; ok && version != x.Version {
		return x, "", b.ErrorAt(sqlstate.InvalidParameter, -1, "extension %q has no version %q", name, version).WithHint("Its only version is %s.", x.Version)
	}
	return x, given["schema"], nil
}

func createExtension(b *ddlBinder, stmt *pgquery.CreateExtensionStmt) (Statement, error) {
	if isBuiltInExtension(stmt.Extname) {
		return createBuiltInExtension(b, stmt)
	}
	x, schema, err := availableExtension(b, stmt.Extname, stmt.Options)
	if err != nil {
		return nil, err
	}
	if schema = cmp.Or(schema, querybind.CurrentSchema(b.session)); catalog.ReservedSchema(schema) {
		return nil, b.Unsupported(-1, "an extension in schema %q", schema).WithHint("Name another one, as in WITH SCHEMA public.")
	}
	return &CreateExtension{Name: x.Name, Functions: extension.Functions(x, schema), IfNotExists: stmt.IfNotExists}, nil
}

// updateExtension binds ALTER EXTENSION ... UPDATE. Each extension has one version.
func updateExtension(b *ddlBinder, stmt *pgquery.AlterExtensionStmt) (Statement, error) {
	_, _, err := availableExtension(b, stmt.Extname, stmt.Options)
	if isBuiltInExtension(stmt.Extname) {
		return alterBuiltInExtension(b, stmt.Extname, "ALTER EXTENSION"), err
	}
	return &AlterExtension{Name: stmt.Extname}, err
}

func moveExtension(b *ddlBinder, stmt *pgquery.AlterObjectSchemaStmt) (*AlterExtension, error) {
	name := stmt.Object.GetString_().GetSval()
	if isBuiltInExtension(name) {
		return nil, b.Unsupported(-1, "SET SCHEMA of extension %q", name).WithHint("It is built in, and stays in pg_catalog.")
	}
	return &AlterExtension{Name: name, Schema: stmt.Newschema}, nil
}

func commentOnExtension(b *ddlBinder, stmt *pgquery.CommentStmt) (Statement, error) {
	name := stmt.Object.GetString_().GetSval()
	if isBuiltInExtension(name) {
		return alterBuiltInExtension(b, name, "COMMENT ON EXTENSION"), nil
	}
	return &AlterExtension{Name: name, Comment: &stmt.Comment}, nil
}

func dropExtensions(b *ddlBinder, stmt *pgquery.DropStmt) (*DropExtensions, error) {
	names := syntax.Strings(stmt.Objects)
	if slices.Contains(names, extension.PLpgSQL.Name) {
		return nil, builtInError(b, "extension "+extension.PLpgSQL.Name)
	}
	if slices.Contains(names, extension.StatementTotals.Name) {
		noteBuiltInExtension(b, extension.StatementTotals.Name, "DROP EXTENSION")
	}
	return &DropExtensions{Names: slices.DeleteFunc(names, isBuiltInExtension), IfExists: stmt.MissingOk, Cascade: stmt.Behavior == pgquery.DropBehavior_DROP_CASCADE}, nil
}

func isBuiltInExtension(name string) bool {
	return name == extension.PLpgSQL.Name || name == extension.StatementTotals.Name
}

// createBuiltInExtension ignores the options of an extension that exists, as PostgreSQL does.
func createBuiltInExtension(b *ddlBinder, stmt *pgquery.CreateExtensionStmt) (*Ignored, error) {
	if stmt.Extname == extension.StatementTotals.Name {
		noteBuiltInExtension(b, stmt.Extname, "CREATE EXTENSION")
		return &Ignored{}, nil
	}
	if !stmt.IfNotExists {
		return nil, b.ErrorAt(sqlstate.DuplicateObject, -1, "extension %q already exists", stmt.Extname).WithHint("It is built in. Write IF NOT EXISTS.")
	}
	b.notice(fmt.Sprintf("extension %q already exists, skipping", stmt.Extname))
	return &Ignored{}, nil
}

func alterBuiltInExtension(b *ddlBinder, name, command string) *Ignored {
	noteBuiltInExtension(b, name, command)
	return &Ignored{Superuser: "alter extension " + name}
}

func noteBuiltInExtension(b *ddlBinder, name, command string) {
	b.notice(command + " has no effect: " + name + " is built into pg_catalog")
}
