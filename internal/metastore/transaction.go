package metastore

import (
	"maps"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/sequences"
)

// CmdCommitTransaction takes a CommitTransaction and answers a TableReply.
const CmdCommitTransaction = "commit_transaction"

// CatalogChange is one step of a transaction. Exactly one of its requests is set.
type CatalogChange struct {
	Publish *PublishTable  `json:"publish,omitempty"`
	Drop    *DropRelations `json:"drop,omitempty"`
	Rename  *AlterTable    `json:"rename,omitempty"`
	View    *CreateView    `json:"view,omitempty"`
	Access  *ChangeAccess  `json:"access,omitempty"`
	Comment *Comment       `json:"comment,omitempty"`
	Object  *DefineObject  `json:"object,omitempty"`
	// These need the gate compat.TransactionalDefinitions.
	Schema        *CreateSchema   `json:"schema,omitempty"`
	DropSchema    *DropSchema     `json:"drop_schema,omitempty"`
	Sequence      *DefineSequence `json:"sequence,omitempty"`
	DropSequences *DropSequences  `json:"drop_sequences,omitempty"`
	Move          *sequences.Move `json:"move,omitempty"`
	User          *PutUser        `json:"user,omitempty"`
	DropUser      *DropUser       `json:"drop_user,omitempty"`
	// Link needs the gate compat.SingleSignOn.
	Link *LinkUser `json:"link,omitempty"`
	// Setting needs the gate compat.TransactionalSettings.
	Setting *SetSetting `json:"setting,omitempty"`
	// RenameSchema needs the gate compat.SchemaRenames.
	RenameSchema *RenameSchema `json:"rename_schema,omitempty"`
	// FormerSequence is the definition that Sequence replaces. It stands in for the version, which
	// an earlier change of the transaction may raise.
	FormerSequence *catalog.Sequence `json:"former_sequence,omitempty"`
	// Unlock releases a write lock that the transaction holds. All changes are refused if that is lost.
	Unlock *HeldLock `json:"unlock,omitempty"`
	// Alter needs an earlier Unlock or Publish of its table, and of the parents of its new foreign keys.
	Alter *AlterTable `json:"alter,omitempty"`
	// Copy is the hidden table that Alter has rewritten its table into, or 0.
	Copy catalog.TableID `json:"copy,omitempty"`
	// ViewID is the id that a Preview has reserved for View, Object or a new Sequence.
	ViewID catalog.TableID `json:"view_id,omitempty"`
	// Since is a metadata version from before the change was bound.
	Since uint64 `json:"since,omitempty"`
}

// Request returns the command that makes the change outside a transaction. It returns nil for
// Unlock and Move, which have none.
func (c CatalogChange) Request() Request {
	switch {
	case c.Publish != nil:
		return c.Publish
	case c.Drop != nil:
		return c.Drop
	case c.Rename != nil:
		return c.Rename
	case c.View != nil:
		return c.View
	case c.Access != nil:
		return c.Access
	case c.Comment != nil:
		return c.Comment
	case c.Object != nil:
		return c.Object
	case c.Alter != nil:
		return c.Alter
	case c.Schema != nil:
		return c.Schema
	case c.DropSchema != nil:
		return c.DropSchema
	case c.RenameSchema != nil:
		return c.RenameSchema
	case c.Sequence != nil:
		return c.Sequence
	case c.DropSequences != nil:
		return c.DropSequences
	case c.User != nil:
		return c.User
	case c.DropUser != nil:
		return c.DropUser
	case c.Link != nil:
		return c.Link
	case c.Setting != nil:
		return c.Setting
	}
	return nil
}

// NeedsID reports whether a Preview must reserve an id for the change.
func (c CatalogChange) NeedsID() bool {
	return c.View != nil || c.Object != nil || c.Sequence != nil && c.Sequence.Sequence.ID == 0
}

// Restarts reports whether the change gives a sequence that exists a new position.
func (c CatalogChange) Restarts(id catalog.SequenceID) bool { return slices.Contains(Restarted(c), id) }

// Restarted returns the sequences for which Restarts holds, in any order.
func Restarted(c CatalogChange) (ids []catalog.SequenceID) {
	if c.Alter != nil && c.Alter.Definition != nil {
		ids = slices.Collect(maps.Keys(c.Alter.Definition.Restarts))
	}
	if c.Sequence != nil && c.Sequence.Restart != nil {
		ids = append(ids, c.Sequence.Sequence.ID)
	}
	return ids
}

// Creates returns the hidden table that the change makes visible, or 0.
func (c CatalogChange) Creates() catalog.TableID {
	if c.Publish != nil {
		return c.Publish.ID
	}
	return c.Copy
}

// HeldLock names a locked table, with the version that the lock has given it.
type HeldLock struct {
	ID      catalog.TableID `json:"id"`
	Version uint64          `json:"version"`
	Name    string          `json:"name"` // for errors
}

// CommitTransaction applies all changes atomically. It is the commit point of the transaction whose id is RequestID.
// Timestamp is 0 if no tablet has prepared the transaction. Otherwise it is a lower bound of the commit timestamp,
// which the reply returns.
type CommitTransaction struct {
	RequestID string          `json:"request_id"`
	Changes   []CatalogChange `json:"changes"`
	Timestamp uint64          `json:"timestamp,omitempty"`
	// Participants are those tablets. The meta group keeps a CommitRecord for them.
	Participants []catalog.TabletID `json:"participants,omitempty"`
	// Since is a timestamp from before they were prepared. If the meta group has evicted an
	// outcome of that time or later, it answers 40003 instead of committing.
	Since uint64 `json:"since,omitempty"`
	// Written has the qualified names of the tables that take the rows. The commit is refused if one
	// of them has lost its name.
	Written map[catalog.TableID]string `json:"written,omitempty"`
	// Packed may stand for Changes: see PackChanges.
	Packed []byte `json:"packed,omitempty"`
}

func (CommitTransaction) Command() string { return CmdCommitTransaction }
