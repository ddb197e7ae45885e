package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"skein/e2e/internal/harness"
)

// TestQueriesInTickets: one call has the rows of a query that is in the ticket, and says
// what is wrong with one that is none.
func TestQueriesInTickets(t *testing.T) {
	t.Parallel()
	server := harness.StartDev(t, ":memory:")
	ctx := harness.Context(t)
	db := harness.Dial(t, server.Flight)
	harness.MustExec(t, db, "CREATE TABLE birds (id BIGINT PRIMARY KEY, name TEXT, small SMALLINT, mass DECIMAL(6, 2), seen TIMESTAMPTZ, ringed BOOLEAN, wing DOUBLE)")
	harness.MustExec(t, db, "INSERT INTO birds VALUES (1, 'goose', 3, 3.25, '2026-05-01 06:00:00+00', true, 1.5), (2, 'swan', NULL, 11.50, '2026-05-02 06:00:00+00', false, 2.25)")
	c, err := flight.NewClientWithMiddleware(server.Flight, nil, nil, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, tc := range []struct{ ticket, want, code string }{
		{ticket: "SELECT name FROM birds WHERE id = 2", want: "[swan]"},
		{ticket: "\n\tSELECT name FROM birds ORDER BY id;", want: "[goose swan]"},
		{ticket: "EXPLAIN SELECT 1", want: "["},
		{ticket: "SHOW timezone", want: "[UTC]"},
		{ticket: `{"query": "SELECT name FROM birds WHERE id = $1", "parameters": [1]}`, want: "[goose]"},
		{ticket: ` {"query": "SELECT name FROM birds WHERE id = ?", "parameters": ["2"]} `, want: "[swan]"},
		{ticket: `{"query": "SELECT name FROM birds WHERE id = $1", "parameters": [null]}`, want: "[]"},
		{ticket: `{"query": "SELECT id FROM birds WHERE name = $1 AND ringed = $2 AND wing = $3", "parameters": ["goose", true, 1.5]}`, want: "[1]"},
		{ticket: `{"query": "SELECT name FROM birds WHERE mass = $1 AND seen >= $2", "parameters": [11.5, "2026-05-02 08:00:00+02"]}`, want: "[swan]"},
		{ticket: `{"query": "SELECT name FROM birds WHERE small = $1", "parameters": [3]}`, want: "[goose]"},
		{ticket: `{"query": "SELECT count(*) FROM birds"}`, want: "[2]"},
		{ticket: `{"query": "SELECT name FROM birds WHERE id = $1", "parameters": [9223372036854775808]}`, want: "[]"},
		{ticket: `{"query": "SELECT (mass * $1)::text FROM birds WHERE id < $2", "parameters": [0.075, 1.4]}`, want: "[0.24375]"},
		{ticket: `{"query": "SELECT $1 + $2", "parameters": [1, 2]}`, want: "[3]"},
		{ticket: `{"query": "SELECT name FROM birds WHERE id = $1", "parameters": ["two"]}`, code: "22P02"},
		{ticket: `{"query": "SELECT name FROM birds WHERE id = $1", "parameters": [[1]]}`, code: "42804"},
		{ticket: `{"query": "SELECT name FROM birds WHERE id = $1", "parameters": []}`, code: "42P02"},
		{ticket: `{"query": "SELECT 1", "parameters": [1]}`, code: "42P02"},
		{ticket: `{"query": "SELECT 1", "params": [1]}`, code: "08P01"},
		{ticket: `{"query": "SELECT 1"} {}`, code: "08P01"},
		{ticket: `{"query": "SELECT 1"}]`, code: "08P01"},
		{ticket: `{"query": "SELECT 1"`, code: "08P01"},
		{ticket: `{"query": "SELECT $1::TEXT", "parameters": ["a\u0000b"]}`, code: "22021"},
		{ticket: "EXPLAIN ANALYZE SELECT * FROM birds", want: "["},
		{ticket: "EXPLAIN ANALYZE DELETE FROM birds", code: "0A000"},
		{ticket: "SELECT \xff", code: "08P01"},
		{ticket: "SELECT nothing FROM birds", code: "42703"},
		{ticket: "hello", code: "42601"},
		{ticket: "DELETE FROM birds", code: "0A000"},
	} {
		got, err := ticketRows(ctx, c, tc.ticket)
		switch {
		case tc.code != "" && harness.SQLState(err) != tc.code:
			t.Errorf("%s: %v, %v, want SQLSTATE %s", tc.ticket, got, err, tc.code)
		case tc.code == "" && (err != nil || !strings.HasPrefix(got, tc.want)):
			t.Errorf("%s: %s, %v, want %s", tc.ticket, got, err, tc.want)
		}
	}
	if got, err := ticketRows(ctx, c, "SELECT count(*) FROM birds"); got != "[2]" || err != nil {
		t.Errorf("afterwards there are %s birds, %v", got, err)
	}
}

// ticketRows are the values of the first column that a ticket brings.
func ticketRows(ctx context.Context, c flight.Client, ticket string) (string, error) {
	stream, err := c.DoGet(ctx, &flight.Ticket{Ticket: []byte(ticket)})
	if err != nil {
		return "", err
	}
	r, err := flight.NewRecordReader(stream)
	if err != nil {
		return "", err
	}
	defer r.Release()
	values := []string{}
	for r.Next() {
		column := r.RecordBatch().Column(0)
		for i := range column.Len() {
			values = append(values, column.ValueStr(i))
		}
	}
	return fmt.Sprint(values), r.Err()
}
