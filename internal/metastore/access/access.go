// Package access checks what one role may do at one metadata version, and words the refusals.
//
// It only reads. Every refusal has SQLSTATE 42501 and names what is missing.
package access

import (
	"cmp"
	"strings"

	"skein/catalog"
	"skein/internal/metastore/sequences"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
	"skein/sqlstate"
)

// DatabaseName is the name of the only database.
const DatabaseName = "skein"

// Catalog is one version of the metadata, as far as the checks need it.
type Catalog interface {
	HasSchema(name string) bool
	SchemaACL(name string) *privilege.ACL
	TableNamed(schema, name string) (*catalog.Table, bool)
	ViewNamed(schema, name string) (*catalog.Table, bool)
	// FindTable returns a visible table that matches, or nil.
	FindTable(matches func(*catalog.Table) bool) *catalog.Table
	// AnySecured reports whether a visible or retired table with row-level security matches.
	AnySecured(matches func(t *catalog.Table, retired bool) bool) bool
}

// Access answers what one role may do at one metadata version. Its errors have SQLSTATE 42501.
type Access struct {
	privilege.Actor
	meta     Catalog
	database *privilege.ACL
}

// Of returns the access of a role under a policy.
func Of(meta Catalog, policy *privilege.Policy, role string, superuser bool) Access {
	return Access{Actor: policy.Actor(role, superuser), meta: meta, database: policy.Database}
}

func (a Access) require(k privilege.Kind, name string, acl *privilege.ACL, wanted privilege.Set) error {
	lacks := wanted &^ a.Held(k, acl)
	if lacks == 0 {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for %s %s", k, name).
		WithDetail("Role %q lacks %s.", a.Name, lacks).
		WithHint("Its owner can run GRANT %s ON %s %s TO %s.", lacks, strings.ToUpper(string(k)), name, catalog.QuoteIdent(a.Name))
}

// OwnSchema checks that the role owns a schema.
func (a Access) OwnSchema(name string) error {
	return a.Own("schema "+catalog.QuoteIdent(name), a.meta.SchemaACL(name))
}

// outsideStaging denies everyone but superusers access to a restore's staging schemas. The tables there have no
// constraints yet, and the restore attaches them without checking the rows.
func (a Access) outsideStaging(schema string) error {
	if a.Superuser || !staging.IsSchema(schema) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", schema).
		WithDetail("A schema of such a name belongs to a restore.").WithHint("Wait until the restore has ended, or use another schema.")
}

// Table checks privileges on a table or view. Every role may read the system tables.
func (a Access) Table(t *catalog.Table, wanted privilege.Set) error {
	if a.Superuser || t.System {
		return nil
	}
	if err := a.outsideStaging(t.Schema); err != nil {
		return err
	}
	return a.require(privilege.Table, t.QualifiedName(), t.ACL, wanted)
}

// Reads reports whether the role has SELECT on a whole table or view.
func (a Access) Reads(t *catalog.Table) bool {
	return t.System || a.Held(privilege.Table, t.ACL)&privilege.Select != 0
}

// Sees reports whether the role owns a table or view, or has a privilege on it or on one of its columns.
func (a Access) Sees(t *catalog.Table) bool {
	return t.System || a.Owns(t.ACL) || a.HeldOnAnyColumn(t.ACL) != 0
}

// Sequence checks that the role has at least one of the privileges on a sequence.
func (a Access) Sequence(q *sequences.SequenceState, anyOf privilege.Set) error {
	if a.Held(privilege.Sequence, q.ACL)&anyOf != 0 {
		return nil
	}
	if anyOf&privilege.Usage != 0 { // The hint names the weakest privilege that suffices.
		anyOf = privilege.Usage
	}
	return a.require(privilege.Sequence, q.QualifiedName(), q.ACL, anyOf)
}

// Object checks privileges on a function or type.
func (a Access) Object(o *catalog.Object, wanted privilege.Set) error {
	return a.require(o.Kind(), o.Signature(), o.ACL, wanted)
}

// Schema checks privileges on a schema. Every role may use those of the system and of sessions.
// A schema that does not exist passes, because its absence is the better error.
func (a Access) Schema(name string, wanted privilege.Set) error {
	if err := a.outsideStaging(name); err != nil || a.Is(privilege.AllAccess) || !a.meta.HasSchema(name) {
		return err
	}
	return a.require(privilege.Schema, catalog.QuoteIdent(name), a.meta.SchemaACL(name), wanted)
}

// Database checks privileges on the database.
func (a Access) Database(wanted privilege.Set) error {
	return a.require(privilege.Database, DatabaseName, a.database, wanted)
}

// Files checks privilege.Select to read files on the server, or privilege.Insert to write them.
func (a Access) Files(wanted privilege.Set) error {
	if a.Held(privilege.Files, nil)&wanted != 0 {
		return nil
	}
	verb, role := "read", privilege.ReadFiles
	if wanted == privilege.Insert {
		verb, role = "write", privilege.WriteFiles
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to %s files on the server", verb).
		WithHint("A superuser can run GRANT %s TO %s.", role, catalog.QuoteIdent(a.Name))
}

// Member checks that the role may SET ROLE to another.
func (a Access) Member(role string) error {
	if a.MemberOf(role) {
		return nil
	}
	return NotMember(a.Actor, role)
}

// Own checks that the role may alter and drop an object. What names it, as in "table public.t".
func (a Access) Own(what string, acl *privilege.ACL) error {
	if a.Owns(acl) {
		return nil
	}
	return NotOwner(what, acl)
}

// OwnTable is Own for a table or view.
func (a Access) OwnTable(t *catalog.Table) error {
	return cmp.Or(a.outsideStaging(t.Schema), a.Own(DescribeRelation(t), t.ACL))
}

// OwnObject is Own for a function or type.
func (a Access) OwnObject(o *catalog.Object) error {
	return cmp.Or(a.outsideStaging(o.Schema), a.Own(o.String(), o.ACL))
}

// Create checks that the role may create a relation, or replace the one that has its name.
func (a Access) Create(t *catalog.Table, replace bool) error {
	old, taken := a.meta.TableNamed(t.Schema, t.Name)
	if !taken {
		old, taken = a.meta.ViewNamed(t.Schema, t.Name)
	}
	switch {
	case taken && replace:
		return a.OwnTable(old)
	case t.Temporary != nil:
		return a.Database(privilege.Temporary)
	}
	return a.Schema(t.Schema, privilege.Create)
}

// DescribeRelation names a relation for messages, as in "table public.t".
func DescribeRelation(t *catalog.Table) string { return string(t.Kind()) + " " + t.QualifiedName() }

// NotOwner refuses a role that does not own an object.
func NotOwner(what string, acl *privilege.ACL) *sqlstate.Error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "must be owner of %s", what).WithDetail("Its owner is %q.", privilege.Shown(acl.OwnerName()))
}

// NotMember refuses a role that lacks the privileges of another.
func NotMember(a privilege.Actor, role string) *sqlstate.Error {
	if a.MemberOf(role) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must have the privileges of role %q", role).
			WithHint("NOINHERIT withholds them. Run SET ROLE %s first.", catalog.QuoteIdent(role))
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "must be a member of role %q", privilege.Shown(role)).
		WithHint("A superuser can run GRANT %s TO %s.", catalog.QuoteIdent(privilege.Shown(role)), catalog.QuoteIdent(a.Name))
}
