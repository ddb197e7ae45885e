package icebergrest

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"skein/sqlstate"
)

// table is a name in a catalog. The table need not exist.
type table struct {
	catalog   *client
	namespace []string
	name      string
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
	var answer struct {
		Metadata json.RawMessage
		Config   map[string]string
	}
	status, err := t.catalog.call(ctx, &request{address: s.tables(t.namespace) + "/" + escape(t.name), answer: &answer})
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
	case strings.EqualFold(cmp.Or(answer.Config["scan-planning-mode"], s.get("scan-planning-mode")), "server"):
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "table %q requires scan planning by its catalog, which is not supported", t)
	}
	return answer.Metadata, nil
}
