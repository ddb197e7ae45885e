package compiler

import (
	"strings"

	"skein/internal/base/compat"
	"skein/sql"
	"skein/sqlstate"
)

// checkValueRules refuses a definition whose comment asks for PostgreSQL's value rules, until the upgrade is finalized.
// Gateways of the previous release would ignore the comment, and no session can have those rules before then.
func checkValueRules(s *sql.Statement, cluster compat.Cluster) error {
	if !strings.Contains(s.Text[s.Start:s.End], "value_rules=postgresql") || cluster.Open(compat.PostgresValues) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "a definition with PostgreSQL's value rules is not available while the cluster's upgrade is not finalized").
		WithHint("Run skein admin upgrade finalize.")
}
