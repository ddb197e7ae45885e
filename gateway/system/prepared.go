package system

import (
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
)

// PreparedStatement is a statement of SQL's PREPARE, or of a protocol.
type PreparedStatement struct {
	Name, Text              string
	At                      time.Time
	ParamTypes, ResultTypes []string // ResultTypes is nil without a result set
	Parsed                  bool     // It is a protocol's.
}

var pgPreparedStatements = defineIn(ImplicitSchema, "pg_prepared_statements", fillPrepared,
	text("name"), text("statement"), moment("prepare_time"),
	catalog.Column{Name: "parameter_types", Type: arrow.ListOf(catalog.Text), Nullable: true},
	catalog.Column{Name: "result_types", Type: arrow.ListOf(catalog.Text), Nullable: true},
	flag("from_sql"), number("generic_plans"), number("custom_plans"))

func fillPrepared(s *State, r *rows) {
	for _, p := range s.Prepared {
		var results any
		if p.ResultTypes != nil {
			results = p.ResultTypes
		}
		r.add(p.Name, p.Text, p.At, p.ParamTypes, results, !p.Parsed, 0)
	}
}
