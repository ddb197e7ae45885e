package bind

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// The languages are built in, and every role may use them. The dumps of old PostgreSQL releases still create plpgsql.

func init() {
	registerDDL((*ddlBinder).createLanguage)
	registerDDL((*ddlBinder).alterLanguageOwner, pgquery.ObjectType_OBJECT_LANGUAGE)
	registerDDL((*ddlBinder).grantOnLanguage, pgquery.ObjectType_OBJECT_LANGUAGE)
}

func (b *ddlBinder) checkLanguage(name string) error {
	if isBuiltInName(pgquery.ObjectType_OBJECT_LANGUAGE, []string{name}) {
		return nil
	}
	return b.ErrorAt(sqlstate.UndefinedObject, -1, "language %q does not exist", name).WithHint("Skein has sql and plpgsql.")
}

// createLanguage binds CREATE LANGUAGE with a HANDLER. The parser turns the form without one into CREATE EXTENSION.
func (b *ddlBinder) createLanguage(stmt *pgquery.CreatePLangStmt) (*Ignored, error) {
	handler, inCatalog := unqualified(syntax.Strings(stmt.Plhandler))
	if stmt.Plname != catalog.PLpgSQL || !stmt.Pltrusted || !inCatalog || handler != "plpgsql_call_handler" {
		return nil, b.Unsupported(-1, "the statement CREATE LANGUAGE").WithHint("Skein has sql and plpgsql, which are built in and trusted.")
	}
	if !stmt.Replace {
		return nil, b.ErrorAt(sqlstate.DuplicateObject, -1, "language %q already exists", stmt.Plname).WithHint("It is built in. Write OR REPLACE.")
	}
	noteBuiltInExtension(b, stmt.Plname, "CREATE LANGUAGE")
	return &Ignored{Superuser: "create a language"}, nil
}

func (b *ddlBinder) alterLanguageOwner(stmt *pgquery.AlterOwnerStmt) (*Ignored, error) {
	name := stmt.Object.GetString_().GetSval()
	if err := b.checkLanguage(name); err != nil {
		return nil, err
	}
	noteBuiltInExtension(b, name, "ALTER LANGUAGE")
	return &Ignored{Superuser: "alter language " + name, Roles: []string{b.roles.roleName(stmt.Newowner)}}, nil
}

// grantOnLanguage needs no privilege, because PostgreSQL only warns a role that may not grant USAGE.
func (b *ddlBinder) grantOnLanguage(stmt *pgquery.GrantStmt) (*Ignored, error) {
	for _, name := range syntax.Strings(stmt.Objects) {
		if err := b.checkLanguage(name); err != nil {
			return nil, err
		}
		if name == "internal" {
			return nil, b.ErrorAt(sqlstate.WrongObjectType, -1, "language %q is not trusted", name)
		}
	}
	if !stmt.IsGrant {
		return nil, b.Unsupported(-1, "REVOKE on a language").
			WithHint("Every role may use sql and plpgsql. To keep a role from creating functions, revoke CREATE on the schemas.")
	}
	b.notice("GRANT on a language has no effect: every role may use sql and plpgsql")
	return b.ignoredGrant(stmt, "language", "usage")
}
