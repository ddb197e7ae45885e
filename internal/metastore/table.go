package metastore

import (
	"skein/catalog"
	"skein/internal/metastore/tablecheck"
)

// Commands about tables. Each has a JSON request below and answers a TableReply.
const (
	CmdCreateTable  = "create_table"  // CreateTable
	CmdPublishTable = "publish_table" // PublishTable
	CmdDropTable    = "drop_table"    // DropTable
)

// CreateTable asks for a table. Every command carries a RequestID chosen by the
// caller (a UUID, say): repeating a command with the same id returns the first
// answer instead of acting twice.
type CreateTable struct {
	RequestID string `json:"request_id"`
	// Table has no ids yet: ID, Version and each tablet's ID, Generation and
	// Replicas are assigned by the meta group. Tablets carry the bounds that
	// the caller chose. Replicas of 0 asks for three, or as many of one and
	// three as the cluster has nodes for.
	Table *catalog.Table `json:"table"`
	// Hidden creates the table outside the name space, to be filled and then
	// published. Any number of hidden tables may have one name. A Table that has the
	// ID and the Lock of a locked table becomes that lock's copy.
	Hidden bool `json:"hidden,omitempty"`
	// NewSchema says that the table is hidden, and that its transaction has created its schema.
	// It needs the gate compat.TransactionalDefinitions.
	NewSchema bool `json:"new_schema,omitempty"`
	// CreatedUnixMS is the caller's clock in milliseconds since the Unix epoch.
	// Hidden tables that are never published are swept by it.
	CreatedUnixMS int64 `json:"created_unix_ms"`
	// ParentLocks are needed if Table references visible tables.
	ParentLocks *ParentLocks `json:"parent_locks,omitempty"`
}

func (CreateTable) Command() string { return CmdCreateTable }

// PublishTable makes a hidden table visible as Schema.Name.
type PublishTable struct {
	RequestID string          `json:"request_id"`
	ID        catalog.TableID `json:"id"`
	Schema    string          `json:"schema,omitempty"` // "" keeps the table's
	Name      string          `json:"name,omitempty"`   // "" keeps the table's
	// Replace drops, in the same step, a visible table that has the name. The new table takes its ACL.
	Replace bool `json:"replace,omitempty"`
}

func (PublishTable) Command() string { return CmdPublishTable }

// DropTable removes a table, by ID or, when ID is 0, by visible name.
type DropTable struct {
	RequestID string          `json:"request_id"`
	ID        catalog.TableID `json:"id,omitempty"`
	Schema    string          `json:"schema,omitempty"`
	Name      string          `json:"name,omitempty"`
}

func (DropTable) Command() string { return CmdDropTable }

// MaxTableBytes limits the total size of the table descriptors. Above it no table can be created, but existing tables
// can still gain columns and tablets. The gate compat.LargeCatalogs raises the limit to tableset.MaxBytes.
const MaxTableBytes = 32 << 20

// MaxTablets is the maximum number of tablets in a table.
const MaxTablets = tablecheck.MaxTablets
