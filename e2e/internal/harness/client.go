package harness

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/internal/cli/client"
	"skein/internal/cli/render"
)

// Dial connects a client until the test ends.
func Dial(t *testing.T, address string) *client.Client {
	t.Helper()
	c, err := client.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() }) // the server may be gone by then
	return c
}

// DialAs is Dial with credentials.
func DialAs(t *testing.T, address string, access client.Access) *client.Client {
	t.Helper()
	c, err := client.DialAs(address, access)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() }) // the server may be gone by then
	return c
}

// ReadError is an error of reading the rows of a statement, which has been run.
type ReadError struct{ error }

func (e ReadError) Unwrap() error { return e.error }

// Query returns the rows of a statement as CSV lines, without the header.
func Query(ctx context.Context, c *client.Client, statement string) ([]string, error) {
	r, err := c.Run(ctx, statement)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	schema := r.Schema()
	if schema == nil {
		schema = arrow.NewSchema(nil, nil)
	}
	var out bytes.Buffer
	if _, err := render.Write(&out, render.CSV, schema, r.Next); err != nil {
		return nil, ReadError{err}
	}
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	return lines[1:], nil
}

// MustExec runs a statement that must succeed.
func MustExec(t *testing.T, c *client.Client, statement string) {
	t.Helper()
	if _, err := c.Exec(Context(t), statement); err != nil {
		t.Fatalf("%s: %v", statement, err)
	}
}

// Refused fails the test unless a statement is refused with a SQLSTATE.
func Refused(t *testing.T, c *client.Client, statement, code string) {
	t.Helper()
	if _, err := c.Exec(Context(t), statement); err == nil || !strings.Contains(err.Error(), "SQLSTATE "+code) {
		t.Errorf("%s: %v, want SQLSTATE %s", statement, err, code)
	}
}

// ExpectRows checks the rows of a query.
func ExpectRows(t *testing.T, c *client.Client, statement string, want ...string) {
	t.Helper()
	if got, err := Query(Context(t), c, statement); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%s: %q, %v, want %q", statement, got, err, want)
	}
}

// NoError ends the test at an error.
func NoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sqlState finds the SQLSTATE in an error's text.
var sqlState = regexp.MustCompile(`SQLSTATE ([0-9A-Z]{5})`)

// SQLState returns the SQLSTATE in the text of an error. It is "" for nil, and for an error that no server has sent.
func SQLState(err error) string {
	if m := sqlState.FindStringSubmatch(fmt.Sprint(err)); m != nil {
		return m[1]
	}
	return ""
}

// ContainsAll returns an error unless a text has all parts.
func ContainsAll(text string, parts ...string) error {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return fmt.Errorf("%q is missing in: %s", part, text)
		}
	}
	return nil
}
