package metastore

import (
	"reflect"
	"slices"

	"skein/catalog"
	"skein/internal/metastore/sequences"
)

// CmdPreviewChanges takes a PreviewChanges and answers a TableReply with the Preview.
const CmdPreviewChanges = "preview_changes"

// PreviewChanges checks changes without making them. If the last one needs an id, it reserves one.
type PreviewChanges struct {
	RequestID string          `json:"request_id"`
	Changes   []CatalogChange `json:"changes"`
}

func (PreviewChanges) Command() string { return CmdPreviewChanges }

// Preview is the effect of changes on the catalog, apart from privileges.
type Preview struct {
	// Relations are new or changed. They have no tablets, and their stored versions.
	Relations []*catalog.Table `json:"relations,omitempty"`
	// StoredKeys has their foreign keys before the changes.
	StoredKeys map[catalog.TableID][]catalog.ForeignKey `json:"stored_keys,omitempty"`
	// Drafts are those among them that the transaction has locked or altered.
	Drafts  []catalog.TableID `json:"drafts,omitempty"`
	Dropped []catalog.TableID `json:"dropped,omitempty"`
	ViewID  catalog.TableID   `json:"view_id,omitempty"`
	// Objects are new or changed.
	Objects        []*catalog.Object  `json:"objects,omitempty"`
	DroppedObjects []catalog.ObjectID `json:"dropped_objects,omitempty"`

	// These need the gate compat.TransactionalDefinitions.
	Schemas   Difference[Schema, string]                     `json:"schemas,omitzero"`
	Sequences Difference[*SequenceState, catalog.SequenceID] `json:"sequences,omitzero"`
	Users     Difference[User, string]                       `json:"users,omitzero"` // without passwords
	// ReplacedSchemas are the ids of the stored schemas that were dropped and created again.
	ReplacedSchemas []uint64 `json:"replaced_schemas,omitempty"`
	// DropsInitialSchema needs the gate compat.DroppedDefaultSchema.
	DropsInitialSchema bool `json:"drops_initial_schema,omitempty"`
	// Unmoved are no-op moves. They fail if another session has taken a value from a sequence that the last change
	// restarts.
	Unmoved []*sequences.Move `json:"unmoved,omitempty"`
	// Comments are the changed ones of MetaSnapshot.Comments. An empty text removes one.
	Comments map[string]string `json:"comments,omitempty"`

	// Positions are those of the sequences that are private to the transaction. The gateway sets them.
	Positions map[catalog.SequenceID]*sequences.Position `json:"-"`

	// originals has, for each table that a rewrite has made, the table from before the first rewrite. See NoteRewrites.
	originals map[catalog.TableID]catalog.TableID
	// overlay is nil unless ExtendPreview has made the Preview. All its lists are then sorted.
	overlay *overlay
}

// Apply returns a shared copy of a snapshot in which the changes are made. Its tables keep their
// versions and tablets, so workers accept plans over them. Relations keep their committed
// ACLs, so an open transaction does not escape a REVOKE. A nil Preview returns s.
func (p *Preview) Apply(s *MetaSnapshot) *MetaSnapshot {
	if p == nil {
		return s
	}
	if p.overlay == nil {
		p = ExtendPreview(&Preview{overlay: &overlay{}, Positions: p.Positions}, DraftReply{Preview: p})
	}
	return p.overlay.apply(p, s)
}

func (p *Preview) relations() Difference[*catalog.Table, catalog.TableID] {
	return Difference[*catalog.Table, catalog.TableID]{p.Relations, p.Dropped}
}

func (p *Preview) objects() Difference[*catalog.Object, catalog.ObjectID] {
	return Difference[*catalog.Object, catalog.ObjectID]{p.Objects, p.DroppedObjects}
}

// Position returns the position of a sequence that is private to the transaction, or nil. A nil Preview has none.
func (p *Preview) Position(id catalog.SequenceID) *sequences.Position {
	if p == nil {
		return nil
	}
	return p.Positions[id]
}

// Table returns a stored table with the changes. A nil Preview returns stored.
func (p *Preview) Table(stored *catalog.Table) *catalog.Table {
	if p == nil || !p.Has(stored.ID) {
		return stored
	}
	t := *p.relation(stored.ID)
	t.Draft = slices.Contains(p.Drafts, t.ID)
	if t.Draft {
		t.ACL, t.Defined = stored.ACL, stored.Defined
		return t.Over(stored)
	}
	changed := *stored
	changed.Schema, changed.Name, changed.View = t.Schema, t.Name, t.View
	if t.Version == stored.Version { // Comments change without a new version.
		changed.Comment, changed.KeyComment, changed.Columns, changed.Checks, changed.Indexes = t.Comment, t.KeyComment, t.Columns, t.Checks, t.Indexes
		changed.RowSecurity = t.RowSecurity // Policies follow the objects that they reference without a new version.
	}
	// Foreign keys follow their parents without a new version, even if another session changes the parent.
	if t.Version == stored.Version && slices.EqualFunc(p.StoredKeys[t.ID], stored.ForeignKeys, func(a, b catalog.ForeignKey) bool { return reflect.DeepEqual(a, b) }) {
		changed.ForeignKeys = t.ForeignKeys
	}
	return &changed
}

// Has reports whether a relation is new or changed.
func (p *Preview) Has(id catalog.TableID) bool { return p.relation(id) != nil }

func (p *Preview) relation(id catalog.TableID) (found *catalog.Table) {
	if p.overlay != nil {
		found, _ = relationList.Find(p.Relations, id)
	} else if at := slices.IndexFunc(p.Relations, func(t *catalog.Table) bool { return t.ID == id }); at >= 0 {
		found = p.Relations[at]
	}
	return found
}
