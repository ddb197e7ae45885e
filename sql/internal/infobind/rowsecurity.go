package infobind

import (
	"fmt"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/planner"
	"skein/sql/internal/bindenv"
)

const rowSecurityActive = "row_security_active"

// rowSecurityCall binds row_security_active, which takes the name or the oid of a table.
func (b *Binder) rowSecurityCall(f *pgquery.FuncCall) (planner.Expr, error) {
	oids := "-1" // The list must not be empty.
	if b.env.Access.Privileges != nil {
		restricted, err := b.env.Access.Privileges.Denials(b.ctx, bindenv.PrivilegeQuestion{RowSecurity: true})
		if err != nil {
			return nil, b.WithLocation(err, f.Location)
		}
		for _, denial := range restricted {
			oids += fmt.Sprint(", ", denial[1])
		}
	}
	return b.formulaCall(rowSecurityActive, formula{1, always("$1::regclass::oid::bigint IN (" + oids + ")")}, f)
}
