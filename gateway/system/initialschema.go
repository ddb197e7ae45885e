package system

import (
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// A PostgreSQL session sees the initial schema with the owner and the comment that PostgreSQL gives it. pg_dump writes
// statements for any others.

func shownSchemaACL(s *State, name string) *privilege.ACL {
	acl := s.Meta.SchemaACL(name)
	if s.PostgreSQL && metastore.IsInitialSchema(s.Meta.Policy, name) &&
		acl.OwnerName() == privilege.System && s.Meta.Policy.OrInitial().Database.OwnerName() == privilege.System {
		return acl.WithOwner(privilege.Schema, privilege.DatabaseOwner)
	}
	return acl
}

func shownSchemaComment(s *State, name string) string {
	if s.PostgreSQL {
		return metastore.PostgresSchemaComment(s.Meta, name)
	}
	return s.Meta.Comments[name]
}
