package metastore

import (
	"skein/catalog"
	"skein/internal/privilege"
)

// Commands about schemas. Each has a JSON request below and answers a
// TableReply without a table.
const (
	CmdCreateSchema = "create_schema" // CreateSchema
	CmdDropSchema   = "drop_schema"   // DropSchema
)

// Schema is a name space of tables. catalog.DefaultSchema always exists and has
// no record.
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

// HasSchema reports whether a schema exists. It ignores temporary and system schemas.
func (s *MetaSnapshot) HasSchema(name string) bool {
	_, ok := schemaList.find(s.Schemas, s.by.schemas, name)
	return ok || name == catalog.DefaultSchema
}

// SchemaID returns the id of a schema, or 0 if it has no record.
func (s *MetaSnapshot) SchemaID(name string) uint64 {
	schema, _ := schemaList.find(s.Schemas, s.by.schemas, name)
	return schema.ID
}

// SchemaACL returns the ACL of a schema.
func (s *MetaSnapshot) SchemaACL(name string) *privilege.ACL {
	if name == catalog.DefaultSchema {
		return s.Policy.OrInitial().DefaultSchema
	}
	schema, _ := schemaList.find(s.Schemas, s.by.schemas, name)
	return schema.ACL
}
