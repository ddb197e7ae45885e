package interleave

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"skein/e2e/internal/harness"
)

// flightSession is the session that sends its changes outside transactions through Flight, if it can.
const flightSession = 3

var flightVerb = regexp.MustCompile(`^(INSERT|UPDATE|DELETE|MERGE|TRUNCATE|ALTER TABLE|DROP TABLE|CREATE INDEX) `)

// goesThroughFlight reports whether a call is one statement that commits by itself and returns no rows.
func (d *Database) goesThroughFlight(c *call) bool {
	return d.Flight != nil && c.Session == flightSession && !c.inBlock && flightVerb.MatchString(c.SQL) &&
		!strings.Contains(c.SQL, ";") && !strings.Contains(c.SQL, " RETURNING ")
}

// executeInFlight runs such a statement, and gives its outcome PostgreSQL's command tag.
func (d *Database) executeInFlight(ctx context.Context, sql string) outcome {
	changed, err := d.Flight.Exec(ctx, sql)
	if err != nil {
		return outcome{code: harness.SQLState(err), err: err}
	}
	switch verb := flightVerb.FindStringSubmatch(sql)[1]; verb {
	case "INSERT":
		return outcome{tag: fmt.Sprint("INSERT 0 ", changed)}
	case "UPDATE", "DELETE", "MERGE":
		return outcome{tag: fmt.Sprint(verb, " ", changed)}
	case "TRUNCATE":
		return outcome{tag: "TRUNCATE TABLE"}
	default:
		return outcome{tag: verb}
	}
}
