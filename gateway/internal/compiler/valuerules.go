package compiler

import (
	"strings"

	"skein/internal/base/compat"
	"skein/sql"
	"skein/sqlstate"
)

// checkValueRules refuses a definition whose comment asks for PostgreSQL's value rules, while other
// gateways would ignore it. No session has those rules until then.
func checkValueRules(s *sql.Statement, cluster compat.Cluster) error {
	if !strings.Contains(s.Text[s.Start:s.End], "value_rules=postgresql") || cluster.Open(compat.PostgresValues) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "a definition with PostgreSQL's value rules is not available while the cluster's upgrade is not finalized").
		WithHint("Run skein admin upgrade finalize.")
}
