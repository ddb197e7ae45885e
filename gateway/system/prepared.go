package system

import (
	"strings"
	"time"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
)

// PreparedStatement is a statement of SQL's PREPARE, or of a protocol.
type PreparedStatement struct {
	Name, Text              string
	At                      time.Time
	ParamTypes, ResultTypes []string // ResultTypes is nil without a result set
	Parsed                  bool     // It was prepared through a protocol, and not by PREPARE.
}

func fillPrepared(s *State, r *rows) {
	for _, p := range s.Prepared {
		types := make([]int64, len(p.ParamTypes))
		for i, name := range p.ParamTypes {
			types[i] = typeSpelled(s, name)
		}
		r.row().set("name", p.Name).set("statement", p.Text).set("prepare_time", p.At).set("from_sql", !p.Parsed).
			set("parameter_types", either{flight: p.ParamTypes, postgres: types})
		if p.ResultTypes != nil {
			r.set("result_types", p.ResultTypes)
		}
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
