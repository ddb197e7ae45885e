package compiler

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sql/bind"
)

// MayLosePolicies reports whether the statement can drop policies that it does not name.
func (st *Statement) MayLosePolicies() bool {
	if st.Command == "DROP OWNED" {
		return true
	}
	drops := strings.HasPrefix(st.Command, "DROP ") && st.Command != "DROP POLICY" || strings.HasPrefix(st.Command, "ALTER ") && st.Command != "ALTER POLICY"
	return drops && strings.Contains(strings.ToLower(st.Text), "cascade")
}

// WarnsOfAccess reports whether the statement's execution can add a notice about privileges or policies.
func (st *Statement) WarnsOfAccess() bool { return st.reads.warnsOfAccess }

func warnsOfAccess(c *binding, st *Statement) bool {
	switch b := st.Bound.Statement.(type) {
	case *bind.ChangeAccess:
		if b.Change.Action != privilege.DropOwned {
			return b.Change.Revoke && b.Change.Action != privilege.OnSettings || len(b.Change.Columns) > 0
		}
	case *bind.AlterTable:
		if slices.ContainsFunc(b.Actions, func(a bind.AlterAction) bool { return a.Kind == bind.SetRowSecurity && a.On }) {
			return true
		}
	}
	return st.MayLosePolicies() && slices.ContainsFunc(c.in.Catalog(c.snapshot()).Tables, func(t *catalog.Table) bool { return t.RowSecurity != nil })
}
