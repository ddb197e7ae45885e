package iceberg

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/files/store"
	"skein/planner"
	"skein/sqlstate"
)

// CatalogTable is a table's name in a REST catalog. The maps are messages of that protocol.
type CatalogTable interface {
	String() string
	// Credentials returns the vended credentials that came with the last Load or Create. It may be nil.
	Credentials() *store.VendedCredentials
	// Load returns the metadata, or fails with UndefinedTable.
	Load(ctx context.Context) ([]byte, error)
	// Create returns the metadata of a new table. A staged one exists only after Commit. If Create
	// chooses the table's location, it first passes that to check.
	Create(ctx context.Context, definition map[string]any, check func(location string) error) (metadata []byte, staged bool, err error)
	// Commit fails with SerializationFailure after a conflict, and with UnknownTxnOutcome if the
	// catalog may have applied the updates.
	Commit(ctx context.Context, requirements, updates []map[string]any) error
}

// beginInCatalog finds or stages the table, and checks its location against the roots.
func (a *Append) beginInCatalog(ctx context.Context, rows planner.Node, columns *arrow.Schema) (err error) {
	a.name = a.to.Catalog.String()
	a.base, err = a.fromCatalog(ctx)
	a.exists = a.base != nil
	if err == nil && !a.exists {
		err = a.createInCatalog(ctx, rows, columns)
	}
	if err != nil {
		return err
	}
	if err := a.locate(a.base.Location); err != nil {
		return err
	}
	return a.checkWritable(a.base)
}

// locate sets the table's folder to a location, which must be beneath a root.
func (a *Append) locate(location string) (err error) {
	// Manifests record the store's paths, which the table's other readers must understand.
	folder := asFolder(storePath(location))
	if location == "" || !strings.HasPrefix(folder, "/") && !store.IsObject(folder) {
		return unsupported(a.name, "writing to a location that is neither a local folder nor an s3:// or gs:// URL")
	}
	a.folder, err = a.store.Resolve(folder)
	return err
}

func (a *Append) createInCatalog(ctx context.Context, rows planner.Node, columns *arrow.Schema) (err error) {
	a.base, err = a.newTable(columns)
	if err != nil {
		return err
	}
	if err := a.shape(rows, columns); err != nil { // A refused statement must create nothing.
		return err
	}
	text, staged, err := a.to.Catalog.Create(ctx, object{"schema": a.schema, "partition-spec": a.spec, "properties": object{"format-version": "2"}}, a.locate)
	a.exists = !staged
	if err == nil {
		a.base, err = parseMetadata(a.name, text) // The catalog assigns the ids.
	}
	return err
}

// fromCatalog returns the current metadata, or nil if there is no table.
func (a *Append) fromCatalog(ctx context.Context) (*metadata, error) {
	text, err := a.to.Catalog.Load(ctx)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedTable {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return parseMetadata(a.name, text)
}

// tryCatalog makes one attempt to commit through the catalog.
func (c *commit) tryCatalog(ctx context.Context) (won bool, err error) {
	current, err := c.fromCatalog(ctx)
	if err != nil || c.committedIn(current) {
		return err == nil, err
	}
	m, err := c.checkUnchanged(current)
	if err != nil {
		return false, err
	}
	s, err := c.nextSnapshot(ctx, m)
	if err != nil {
		return false, err
	}
	requirements, updates, err := catalogChanges(m, s, current == nil)
	if err != nil {
		return false, err
	} else if ctx.Err() != nil {
		return false, context.Cause(ctx)
	}
	// The request is not cancelled in flight, so that its outcome is known.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), finishTimeout)
	defer cancel()
	err = c.to.Catalog.Commit(ctx, requirements, updates)
	code := sqlstate.CodeOf(err)
	if code != sqlstate.SerializationFailure && code != sqlstate.UnknownTxnOutcome {
		return err == nil, err
	}
	// Even a conflict may be caused by this commit itself, if a proxy has sent it twice.
	after, loadErr := c.fromCatalog(ctx)
	if c.committedIn(after) {
		return true, nil
	}
	c.inDoubt = code == sqlstate.UnknownTxnOutcome || loadErr != nil
	if c.inDoubt || after == nil {
		return false, err
	}
	return false, nil
}

// committedIn reports whether a table has the snapshot of this or an earlier attempt. If so, that attempt's manifest
// list is kept.
func (c *commit) committedIn(m *metadata) bool {
	if m == nil {
		return false
	}
	at := slices.IndexFunc(m.Snapshots, func(s snapshot) bool { return s.ID == c.id })
	if at >= 0 {
		c.list = m.Snapshots[at].ManifestList
	}
	return at >= 0
}

// catalogChanges returns the commit that adds a snapshot to a table, which may be staged.
func catalogChanges(m *metadata, s *snapshot, staged bool) (requirements, updates []object, err error) {
	var raw struct {
		Schemas []json.RawMessage
		Orders  []json.RawMessage `json:"sort-orders"`
		Refs    map[string]map[string]json.RawMessage
	}
	if err := json.Unmarshal(m.text, &raw); err != nil {
		return nil, nil, damaged(m.name, "%v", err)
	}
	ref := object{}
	for name, value := range raw.Refs["main"] { // its retention
		ref[name] = value
	}
	ref["action"], ref["ref-name"], ref["type"], ref["snapshot-id"] = "set-snapshot-ref", "main", "branch", s.ID
	updates = []object{{"action": "add-snapshot", "snapshot": s}, ref}
	if !staged {
		return []object{
			{"type": "assert-table-uuid", "uuid": m.UUID},
			{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": s.Parent},
			{"type": "assert-current-schema-id", "current-schema-id": m.CurrentSchema},
			{"type": "assert-default-spec-id", "default-spec-id": m.DefaultSpec},
		}, updates, nil
	}
	if len(raw.Schemas) != 1 || len(m.Specs) != 1 || len(raw.Orders) != 1 {
		return nil, nil, damaged(m.name, "a staged table must have one schema, one partition spec and one sort order")
	}
	if len(m.Properties) > 0 {
		updates = append(updates, object{"action": "set-properties", "updates": m.Properties})
	}
	const lastAdded = -1
	return []object{{"type": "assert-create"}}, append([]object{
		{"action": "assign-uuid", "uuid": m.UUID}, {"action": "upgrade-format-version", "format-version": m.FormatVersion},
		{"action": "add-schema", "schema": raw.Schemas[0]}, {"action": "set-current-schema", "schema-id": lastAdded},
		{"action": "add-spec", "spec": m.Specs[0]}, {"action": "set-default-spec", "spec-id": lastAdded},
		{"action": "add-sort-order", "sort-order": raw.Orders[0]}, {"action": "set-default-sort-order", "sort-order-id": lastAdded},
		{"action": "set-location", "location": m.Location},
	}, updates...), nil
}
