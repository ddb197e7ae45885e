package icebergrest

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"skein/sqlstate"
)

// Create implements iceberg.CatalogTable. Without Config.Location it lets the catalog choose the
// location. If the catalog refuses that, as Glue does, it proposes a folder in the namespace's location.
func (t *table) Create(ctx context.Context, definition map[string]any, check func(location string) error) (metadata []byte, staged bool, err error) {
	staged = t.catalog.StageCreate == nil || *t.catalog.StageCreate
	definition["name"], definition["stage-create"] = t.name, staged
	var r *request
	var status int
	send := func(parent string, folders ...string) (err error) {
		if parent != "" {
			location := strings.Join(slices.Concat([]string{strings.TrimRight(parent, "/")}, folders, []string{t.name}), "/")
			if err := check(location); err != nil {
				return err
			}
			definition["location"] = location
		}
		if r, err = t.change(ctx, "", definition); err != nil {
			return err
		}
		var answer loaded
		answer, status, err = t.callForMetadata(ctx, r)
		metadata = answer.Metadata
		return err
	}
	if err := send(t.catalog.Location, t.namespace...); err != nil {
		return nil, staged, err
	}
	invalid := func() bool { return status == http.StatusBadRequest || status == http.StatusUnprocessableEntity }
	if invalid() && !r.inDoubt && t.catalog.Location == "" {
		if parent := t.namespaceLocation(ctx); parent != "" {
			first := r
			if err := send(parent); err != nil {
				return nil, staged, sqlstate.New(sqlstate.CodeOf(err), "the Iceberg catalog %q has refused table %s without a location%s; with that of its namespace: %w", t.catalog.Name, t, first.because(), err)
			}
		}
	}
	switch refusal := t.catalog.refusal("the creation of table "+t.String(), status, r); {
	case status == http.StatusOK:
		return metadata, staged, nil
	case status == http.StatusNotFound:
		err = sqlstate.New(sqlstate.InvalidSchemaName, "the namespace of table %q does not exist%s", t, r.because()).WithHint("Create it with the catalog's own tools.")
	case status == http.StatusConflict:
		err = t.conflict(r)
	case invalid():
		err = refusal.WithHint("Some catalogs need location or stage_create: false in their entry in the gateway's setting iceberg_catalogs.")
	default:
		err = refusal
	}
	return nil, staged, err
}

// namespaceLocation returns the folder of the table's namespace, or "" if the catalog gives none. The caller then
// reports the catalog's original refusal.
func (t *table) namespaceLocation(ctx context.Context) string {
	s, err := t.catalog.configuration(ctx)
	if err != nil {
		return ""
	}
	var answer struct{ Properties properties }
	if _, err := t.catalog.call(ctx, &request{address: s.namespaces + "/" + s.join(t.namespace), answer: &answer}); err != nil {
		return ""
	}
	p := answer.Properties
	return cmp.Or(p.text("location"), p.text("location_uri"), p.text("locationUri"))
}
