package system

import "skein/sql/bind"

func fillCheckConstraints(s *State, r *rows) {
	for _, o := range usableDomains(s) {
		for _, check := range o.Domain.Checks {
			r.row().set("constraint_schema", o.Schema).set("constraint_name", check.Name).set("check_clause", domainCondition(s, o, check))
		}
	}
	for _, t := range selected(s).tables {
		for _, check := range t.Checks {
			check.Expr = textOf(s).Condition(t, check)
			r.row().setConstraint(t, check.Name).set("check_clause", "("+check.Expr+")")
		}
	}
}

// ConstraintClauses lists the SQL of the constraints that the state's session sees.
func ConstraintClauses(s State) (list []bind.ObjectText) {
	s.hideTemporary()
	for _, t := range selected(&s).tables {
		for _, x := range s.keyConstraints(t) {
			x.Options.Storage = nil // PostgreSQL has these only in pg_class.
			text := bind.FormatUnique(t, x.Index)
			if x.primary {
				text = bind.FormatPrimaryKey(t)
			}
			list = append(list, bind.ObjectText{OID: x.constraintOID, Text: text})
		}
		for i, check := range t.Checks {
			check.Expr = textOf(&s).Condition(t, check)
			check.Expr = "(" + check.Expr + ")" // as PostgreSQL prints an operation
			list = append(list, bind.ObjectText{OID: s.checkOID(t, i), Text: bind.FormatCheck(check)})
		}
		for _, k := range s.foreignKeysOf(t) {
			text := bind.FormatForeignKey(k.Reference)
			if s.PostgreSQL {
				text = postgresText(&s).ForeignKey(k.Reference)
			}
			list = append(list, bind.ObjectText{OID: k.oid, Text: text})
		}
	}
	return append(list, domainClauses(&s)...)
}
