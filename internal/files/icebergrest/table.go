package icebergrest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"

	"skein/internal/files/store"
	"skein/sqlstate"
)

// table is a name in a catalog. The table need not exist.
type table struct {
	catalog   *client
	namespace []string
	name      string
	creds     *store.VendedCredentials // nil if no keys are wanted
	vended    atomic.Pointer[[]store.VendedKey]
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
	r := &request{address: s.tables(t.namespace) + "/" + escape(t.name)}
	answer, status, err := t.callForMetadata(ctx, r)
	if status != http.StatusOK {
		t.catalog.settings.Store(nil) // The prefix may have changed.
	}
	switch {
	case err != nil:
		return nil, err
	case status == http.StatusNotFound:
		return nil, sqlstate.New(sqlstate.UndefinedTable, "table %q does not exist in its Iceberg catalog", t)
	case status != http.StatusOK:
		return nil, t.catalog.refusal("table "+t.String(), status, r)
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
	return &request{address: s.tables(t.namespace) + path, contentType: "application/json", body: body, answer: new(struct{}), changes: true, secrets: t.vendedSecrets()}, err
}

func (t *table) conflict(r *request) error {
	return sqlstate.New(sqlstate.SerializationFailure, "the Iceberg catalog reports a conflict for table %q%s", t, r.because()).
		WithHint("Run the statement again, unless a view has that name.")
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
	switch err = cmp.Or[error](err, t.catalog.refusal("a commit to table "+t.String(), status, r)); {
	case status == http.StatusOK:
		return nil
	case r.inDoubt:
		return sqlstate.New(sqlstate.UnknownTxnOutcome, "%w", err)
	case status == http.StatusConflict:
		return t.conflict(r)
	}
	return err
}
