package dbstate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

// Rows returns the result of a query as records of CSV: the header, and then the sorted rows.
func Rows(ctx context.Context, c *client.Client, query string) ([]string, error) {
	r, err := c.Run(ctx, query)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	defer r.Close()
	var text strings.Builder
	if _, err := render.Write(&text, render.CSV, r.Schema(), r.Next); err != nil {
		return nil, fmt.Errorf("%s: %w", query, err)
	}
	var records []string
	record := ""
	for line := range strings.Lines(text.String()) {
		if record += line; strings.Count(record, `"`)%2 == 0 { // Otherwise the line ends inside a value.
			records, record = append(records, strings.TrimSuffix(record, "\n")), ""
		}
	}
	slices.Sort(records[1:])
	return records, nil
}
