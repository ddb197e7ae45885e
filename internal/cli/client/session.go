package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/flight"

	"skein/internal/base/sqllex"
	"skein/sqlstate"
)

// boundedSettings override the defaults that can have a ceiling. The time limit goes first.
var boundedSettings = []struct{ name, value, ceiling string }{
	{"statement_timeout", "0", "max_statement_timeout"},
	{"skein.query_memory", "0", "max_query_memory"},
	{"idle_in_transaction_session_timeout", "5min", "max_idle_in_transaction_timeout"},
}

// otherSettings override the other defaults of the cluster, the gateway and the user's role.
const otherSettings = `SET ROLE NONE; SET lock_timeout = 0; SET search_path = public; SET TIME ZONE 'UTC';
	SET default_transaction_isolation = 'repeatable read'; SET numeric_rules = 'skein'; SET default_transaction_read_only = off;
	SET skein.copy_header = on; SET IntervalStyle = postgres; SET bytea_output = hex; SET extra_float_digits = 1; SET skein.profile = skein`

// OverrideDefaults makes the session depend on no default of the cluster, the gateway or the user.
func (c *Client) OverrideDefaults(ctx context.Context) error {
	for _, s := range boundedSettings {
		_, err := c.Exec(ctx, fmt.Sprintf("SET %s = %s", s.name, sqllex.QuoteString(s.value)))
		if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
			var most string
			if most, err = c.Ask(ctx, "SHOW "+s.ceiling); err == nil {
				_, err = c.Exec(ctx, fmt.Sprintf("SET %s = %s", s.name, sqllex.QuoteString(most)))
			}
		}
		if err != nil {
			return err
		}
	}
	_, err := c.Exec(ctx, otherSettings)
	if sqlstate.CodeOf(err) == sqlstate.UndefinedObject { // Earlier releases lack the last settings.
		return nil
	}
	return err
}

// Ask returns the first value of a query's result.
func (c *Client) Ask(ctx context.Context, query string) (string, error) {
	result, err := c.Run(ctx, query)
	if err != nil {
		return "", err
	}
	defer result.Close()
	batch, err := result.Next()
	if batch == nil {
		return "", fmt.Errorf("%s: %w", query, cmp.Or(err, io.ErrUnexpectedEOF))
	}
	return strings.Clone(batch.Column(0).ValueStr(0)), nil
}

// EndSession frees the locks and temporary tables of the statements of Run.
func (c *Client) EndSession() {
	if c.served.Load() {
		ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_, _ = c.sql.CloseSession(ctx, &flight.CloseSessionRequest{}) // Otherwise the session expires.
	}
}
