// Package dbstate reads the definitions and rows of a database in a form that is equal for an original and its restore.
package dbstate

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/cli/client"
	"skein/internal/metastore"
)

// Catalog returns the catalog as a backup gets it.
func Catalog(ctx context.Context, c *client.Client) (*metastore.MetaSnapshot, error) {
	text, err := c.Action(ctx, "skein.dump_catalog")
	if err != nil {
		return nil, err
	}
	dump := &metastore.MetaSnapshot{}
	return dump, json.Unmarshal(text, dump)
}

// listings show what the records hold in a form that depends on their history, such as the order of grants.
var listings = []string{"SELECT * FROM skein.grants", "SELECT * FROM skein.default_privileges", "SHOW SCHEMAS"}

// Definitions returns the catalog's records by name, without the positions of sequences. It removes what is the
// cluster's own, such as ids and versions, so any field that a later change adds is compared. It wakes no tablet.
func Definitions(ctx context.Context, c *client.Client) (map[string]string, error) {
	dump, err := Catalog(ctx, c)
	if err != nil {
		return nil, err
	}
	policy, n := dump.Policy.OrInitial(), newNormalizer(dump)
	var members []string
	for _, m := range policy.Members {
		members = append(members, fmt.Sprintf("%+v", m))
	}
	slices.Sort(members)
	comments := map[string]string{}
	maps.Copy(comments, dump.Comments)
	delete(comments, metastore.NoStandardComment) // It matters only through the comment that a client sees.
	comments[catalog.DefaultSchema] = metastore.PostgresSchemaComment(dump, catalog.DefaultSchema)
	records := map[string]any{"members": members, "role settings": policy.Settings, "settings": dump.Settings, "comments": comments}
	for _, r := range slices.Concat(dump.Tables, dump.Views) {
		records[r.QualifiedName()] = n.relation(r)
	}
	for _, q := range dump.Sequences {
		records[q.QualifiedName()] = []any{n.sequence(&q.Sequence), q.Comment}
	}
	for _, o := range dump.Objects {
		records[objectName(o)] = n.object(o)
	}
	for _, u := range dump.Users {
		u.ID, u.Credential = 0, 0
		records["role "+u.Name] = u
	}
	texts := map[string]string{}
	for name, record := range records {
		text, err := json.MarshalIndent(record, "", " ")
		if err != nil {
			return nil, err
		}
		texts[name] = string(text)
	}
	for _, query := range listings {
		rows, err := Rows(ctx, c, query)
		if err != nil {
			return nil, err
		}
		texts[query] = strings.Join(rows, "\n")
	}
	return texts, nil
}
