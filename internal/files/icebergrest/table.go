package icebergrest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// table is a name in a catalog. The table need not exist.
type table struct {
	catalog   *client
	namespace []string
	name      string
	loan      *store.Loan // nil if no keys are wanted
}

func (t *table) String() string {
	return t.catalog.Name + "." + strings.Join(t.namespace, ".") + "." + t.name
}

// Load returns the table's metadata.
func (t *table) Load(ctx context.Context) ([]byte, error) {
	s, err := t.catalog.configuration(ctx)
	if err != nil {
		return nil, err
	}
	answer, status, err := t.borrow(ctx, &request{address: s.tables(t.namespace) + "/" + escape(t.name)})
	if status != http.StatusOK {
		t.catalog.settings.Store(nil) // The prefix may have changed.
	}
	switch {
	case err != nil:
		return nil, err
	case status == http.StatusNotFound:
		return nil, sqlstate.New(sqlstate.UndefinedTable, "table %q does not exist in its Iceberg catalog", t)
	case status != http.StatusOK:
		return nil, t.catalog.refusal("table "+t.String(), status)
	case strings.EqualFold(cmp.Or(answer.Config.text("scan-planning-mode"), s.get("scan-planning-mode")), "server"):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "table %q requires scan planning by its catalog, which is not supported", t)
	}
	return answer.Metadata, nil
}

// change returns a POST to the tables of the namespace, or to a path beneath them.
func (t *table) change(ctx context.Context, path string, message any) (*request, error) {
	s, err := t.catalog.configuration(ctx)
	if err != nil {
		return nil, err
	}
	body, err := json.Marshal(message)
	return &request{address: s.tables(t.namespace) + path, contentType: "application/json", body: body, answer: new(struct{}), changes: true}, err
}

func (t *table) conflict() error {
	return sqlstate.New(sqlstate.SerializationFailure, "the Iceberg catalog reports a conflict for table %q", t).
		WithHint("Run the statement again, unless a view has that name.")
}

// Create implements iceberg.CatalogTable.
func (t *table) Create(ctx context.Context, definition map[string]any) (metadata []byte, staged bool, err error) {
	staged = t.catalog.StageCreate == nil || *t.catalog.StageCreate
	definition["name"], definition["stage-create"] = t.name, staged
	r, err := t.change(ctx, "", definition)
	if err != nil {
		return nil, staged, err
	}
	answer, status, err := t.borrow(ctx, r)
	switch {
	case err != nil || status == http.StatusOK:
	case status == http.StatusNotFound:
		err = sqlstate.New(sqlstate.InvalidSchemaName, "the namespace of table %q does not exist", t).WithHint("Create it with the catalog's own tools.")
	case status == http.StatusConflict:
		err = t.conflict()
	default:
		err = t.catalog.refusal("the creation of table "+t.String(), status)
	}
	return answer.Metadata, staged, err
}

// Commit implements iceberg.CatalogTable.
func (t *table) Commit(ctx context.Context, requirements, updates []map[string]any) error {
	r, err := t.change(ctx, "/"+escape(t.name), map[string]any{
		"identifier": map[string]any{"namespace": t.namespace, "name": t.name}, "requirements": requirements, "updates": updates,
	})
	if err != nil {
		return err
	}
	status, err := t.catalog.call(ctx, r)
	switch err = cmp.Or(err, t.catalog.refusal("a commit to table "+t.String(), status)); {
	case status == http.StatusOK:
		return nil
	case r.inDoubt:
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "%w", err)
	case status == http.StatusConflict:
		return t.conflict()
	}
	return err
}
