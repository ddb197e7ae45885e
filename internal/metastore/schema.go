package metastore

import (
	"math"

	"skein/catalog"
	"skein/internal/privilege"
)

// Commands about schemas. Each has a JSON request below and answers a
// TableReply without a table.
const (
	CmdCreateSchema = "create_schema" // CreateSchema
	CmdDropSchema   = "drop_schema"   // DropSchema
	CmdRenameSchema = "rename_schema" // RenameSchema
)

// Schema is a name space of tables. The initial schema has no record: see IsInitialSchema.
type Schema struct {
	ID   uint64 `json:"id"`
	Name string `json:"name"`
	// ACL has the owner and the grants.
	ACL *privilege.ACL `json:"acl,omitempty"`
}

// CreateSchema asks for a schema.
type CreateSchema struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	Owner     string `json:"owner,omitempty"`
}

func (CreateSchema) Command() string { return CmdCreateSchema }

// DropSchema removes a schema. Without Cascade, it fails if the schema is not empty.
type DropSchema struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	Cascade   bool   `json:"cascade,omitempty"`
	// ID, if not 0, identifies the schema that a transaction saw. Another schema of that name is not dropped.
	ID uint64 `json:"id,omitempty"`
}

func (DropSchema) Command() string { return CmdDropSchema }

// RenameSchema gives a schema and everything in it another schema name. It needs the gate compat.SchemaRenames.
type RenameSchema struct {
	RequestID string `json:"request_id"`
	Name      string `json:"name"`
	NewName   string `json:"new_name"`
	// ID, if not 0, is the MetaSnapshot.SchemaID whose ownership was checked. Another schema of that name is not renamed.
	ID uint64 `json:"id,omitempty"`
}

func (RenameSchema) Command() string { return CmdRenameSchema }

// IsInitialSchema reports whether a name is that of the schema public that a new cluster has, and that schema still
// exists. The policy may be nil.
func IsInitialSchema(p *privilege.Policy, name string) bool {
	return name == catalog.DefaultSchema && !p.OrInitial().InitialSchemaDropped
}

// initialSchemaID differs from the id of every created schema.
const initialSchemaID = math.MaxInt64

// NoStandardComment is a key of MetaSnapshot.Comments that no schema has. It is present once the comment on the initial
// schema has been removed.
const NoStandardComment = "pg_no_standard_comment"

// PostgresSchemaComment returns the comment on a schema. The initial schema begins with the one that pg_dump expects.
func PostgresSchemaComment(s *MetaSnapshot, name string) string {
	if s.Comments[name] == "" && s.Comments[NoStandardComment] == "" && IsInitialSchema(s.Policy, name) {
		return "standard public schema"
	}
	return s.Comments[name]
}

// HasSchema reports whether a schema exists. It ignores temporary and system schemas.
func (s *MetaSnapshot) HasSchema(name string) bool {
	_, ok := schemaList.find(s.Schemas, s.by.schemas, name)
	return ok || IsInitialSchema(s.Policy, name)
}

// SchemaID returns the id of a schema, or 0 if HasSchema is false.
func (s *MetaSnapshot) SchemaID(name string) uint64 {
	if IsInitialSchema(s.Policy, name) {
		return initialSchemaID
	}
	schema, _ := schemaList.find(s.Schemas, s.by.schemas, name)
	return schema.ID
}

// SchemaACL returns the ACL of a schema.
func (s *MetaSnapshot) SchemaACL(name string) *privilege.ACL {
	if IsInitialSchema(s.Policy, name) {
		return s.Policy.OrInitial().DefaultSchema
	}
	schema, _ := schemaList.find(s.Schemas, s.by.schemas, name)
	return schema.ACL
}
