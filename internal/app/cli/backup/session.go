package backup

import (
	"context"

	"skein/internal/app/cli/client"
	"skein/sqlstate"
)

// sessionSettings override the defaults of the gateway and of the user's role. The time limit goes first.
var sessionSettings = []string{
	"SET statement_timeout = 0",
	"SET skein.query_memory = 0",
	"SET idle_in_transaction_session_timeout = '5min'",
	"SET ROLE NONE; SET lock_timeout = 0; SET search_path = public; SET TIME ZONE 'UTC'; SET default_transaction_isolation = 'repeatable read'",
}

// connect opens a session with sessionSettings, as far as the user's ceilings allow.
func (o Options) connect(ctx context.Context) (*client.Client, error) {
	c, err := o.Dial()
	if err != nil {
		return nil, err
	}
	for _, statement := range sessionSettings {
		// A statement that reaches a ceiling fails with the name of that limit.
		if _, err := c.Exec(ctx, statement); err != nil && sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}
