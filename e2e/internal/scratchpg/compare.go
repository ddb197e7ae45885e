package scratchpg

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5/pgconn"
)

// Row has the quoted text of each column, or NULL.
type Row map[string]string

// Rows returns the result of the last statement of a text, from any server that has PostgreSQL's protocol.
func Rows(ctx context.Context, url, text string) ([]Row, error) {
	conn, err := pgconn.Connect(ctx, url+"&timezone=UTC&client_encoding=UTF8")
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, text).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", text, err)
	}
	result := results[len(results)-1]
	rows := make([]Row, len(result.Rows))
	for i, values := range result.Rows {
		rows[i] = Row{}
		for j, field := range result.FieldDescriptions {
			rows[i][field.Name] = "NULL"
			if values[j] != nil {
				rows[i][field.Name] = strconv.Quote(string(values[j]))
			}
		}
	}
	return rows, nil
}

// Compare runs an ordered query here and on another server. The error has the first difference in each column.
// An empty result is an error too, because it would prove nothing.
func (p *Server) Compare(ctx context.Context, otherURL, query string) error {
	want, err := Rows(ctx, p.URL(), query)
	if err != nil {
		return err
	}
	got, err := Rows(ctx, otherURL, query)
	if err != nil {
		return err
	}
	if len(got) != len(want) || len(want) == 0 {
		return fmt.Errorf("%s: %d rows, and PostgreSQL has %d", query, len(got), len(want))
	}
	columns, others := slices.Sorted(maps.Keys(want[0])), slices.Sorted(maps.Keys(got[0]))
	if !slices.Equal(columns, others) {
		return fmt.Errorf("%s: the columns are %q, and PostgreSQL has %q", query, others, columns)
	}
	var differences []error
	for _, column := range columns {
		for i := range want {
			if got[i][column] != want[i][column] {
				differences = append(differences, fmt.Errorf("%s: %s of row %d is %.200s, and PostgreSQL has %.200s", query, column, i+1, got[i][column], want[i][column]))
				break
			}
		}
	}
	return errors.Join(differences...)
}
