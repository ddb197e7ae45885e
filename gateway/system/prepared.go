package system

import (
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/base/coltype"
	"skein/internal/base/pgtypes"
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
		types := make([]int64, len(p.ParamTypes))
		for i, name := range p.ParamTypes {
			types[i] = typeSpelled(s, name)
		}
		r.set("parameter_types", types)
	}
}

// typeSpelled returns the identifier of a parameter's type, or 0 if that has been dropped.
func typeSpelled(s *State, name string) int64 {
	if dt, err := catalog.ParseType(name); err == nil {
		return s.typeOf(&catalog.Column{Type: dt}).oid
	}
	for _, o := range s.enums() {
		if t := o.EnumType(); catalog.TypeName(t) == strings.TrimRight(name, "[]") {
			return s.typeOf(&catalog.Column{Type: coltype.ArrayOf(t, strings.Count(name, "[]"))}).oid
		}
	}
	t, _ := pgtypes.Named(name)
	return int64(t.OID)
}
