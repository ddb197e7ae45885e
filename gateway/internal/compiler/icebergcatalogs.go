package compiler

import (
	"context"

	"skein/internal/files/icebergrest"
	"skein/internal/privilege"
)

func (c lakes) CatalogNames() (names []string, readable bool) {
	c.sources.files = true // The statement is bound again for each execution.
	// The check uses new sources, so that it is not recorded as a privilege that the statement needs.
	return c.compiler.catalogs.Names(), accessCatalog{&binding{c.compiler, c.in, new(sources)}}.Require(nil, privilege.Select, nil) == nil
}

func anyName(string) bool { return true }

func (c lakes) Namespaces(ctx context.Context, catalog string) (rows [][]any, _ error) {
	found, err := c.compiler.catalogs.List(ctx, catalog, icebergrest.Filter{Namespace: anyName})
	for _, n := range found {
		rows = append(rows, []any{n.Name})
	}
	return rows, err
}

func (c lakes) NamespaceTables(ctx context.Context, catalog, namespace string) (rows [][]any, _ error) {
	found, err := c.compiler.catalogs.List(ctx, catalog, icebergrest.Filter{Only: namespace, Namespace: anyName, Table: anyName})
	for _, n := range found {
		for _, t := range n.Tables {
			rows = append(rows, []any{n.Name, t.Name})
		}
	}
	return rows, err
}
