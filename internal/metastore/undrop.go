package metastore

import "skein/catalog"

// CmdUndropTable takes an UndropTable and answers a TableReply with the table and Undropped.
const CmdUndropTable = "undrop_table"

// UndropTable makes a dropped or replaced table visible again as Schema.Name.
type UndropTable struct {
	RequestID string          `json:"request_id"`
	ID        catalog.TableID `json:"id"`
	Schema    string          `json:"schema"`
	Name      string          `json:"name"`
	// Actor becomes the owner if the table's own was dropped.
	Actor string `json:"actor,omitempty"`
	// Checked makes the command add the foreign keys too. It is nil only in the log entries of earlier releases.
	Checked *CheckedKeys `json:"checked,omitempty"`
}

func (UndropTable) Command() string { return CmdUndropTable }

// CheckedKeys is what a gateway has found out about the foreign keys of a retired table.
type CheckedKeys struct {
	// Ended is the Retirement.At of the table whose rows it has read.
	Ended uint64       `json:"ended"`
	Keys  []CheckedKey `json:"keys,omitempty"`
	// Locks are those that it has held on the other tables meanwhile. The command releases them.
	Locks *ParentLocks `json:"locks,omitempty"`
}

// CheckedKey is a foreign key that the rows fit, unless it has a Refusal.
type CheckedKey struct {
	ChildKey
	// Refusal says why the key must be left out.
	Refusal string `json:"refusal,omitempty"`
}

// Undropped has what an UndropTable has left undone.
type Undropped struct {
	// Keys are the foreign keys between the table and other visible tables. Their rows may have changed, so the caller
	// must add them as new constraints. If the request has Checked, any Keys mean that the command did nothing, and the
	// caller must check them first.
	Keys []ChildKey `json:"keys,omitempty"`
	// Notices tell what is lost or has another name.
	Notices []string `json:"notices,omitempty"`
}

// ChildKey is a foreign key with the table that had it.
type ChildKey struct {
	Child catalog.TableID    `json:"child"`
	Key   catalog.ForeignKey `json:"key"`
}

// Other returns the table at the other end of a key from a table.
func (k ChildKey) Other(id catalog.TableID) catalog.TableID {
	if k.Child == id {
		return k.Key.Parent
	}
	return k.Child
}
