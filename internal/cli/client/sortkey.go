package client

import (
	"context"
	"fmt"

	"skein/internal/base/sqllex"
)

// SortKey returns the option sort_key of a table with a schema, or "". It also works on a release without sort keys.
func (c *Client) SortKey(ctx context.Context, table Table) (string, error) {
	return c.Ask(ctx, fmt.Sprintf(`SELECT coalesce(max(substr(o, length('sort_key=') + 1)), '')
FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace, unnest(c.reloptions::text[]) u(o)
WHERE n.nspname = %s AND c.relname = %s AND starts_with(o, 'sort_key=')`, sqllex.QuoteString(table.Schema), sqllex.QuoteString(table.Name)))
}
