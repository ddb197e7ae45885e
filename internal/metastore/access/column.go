package access

import (
	"strings"

	"skein/catalog"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// ReadsColumn reports whether the role has SELECT on the column with an ordinal, or on its whole table.
func (a Access) ReadsColumn(t *catalog.Table, ordinal int) bool {
	return t.System || a.HeldOnColumn(t.ACL, t.ColumnID(ordinal))&privilege.Select != 0
}

// Need checks what a statement needs of a table or view.
func (a Access) Need(t *catalog.Table, n privilege.Need) error {
	err := a.Table(t, n.Privileges)
	if err == nil || !n.OnColumns || a.outsideStaging(t.Schema) != nil {
		return err
	}
	if lacks := n.Privileges &^ a.HeldOnAnyColumn(t.ACL); lacks != 0 {
		return a.Table(t, lacks)
	}
	var lacks privilege.Set
	var names []string
	for id := range n.Columns.Each() {
		missing := n.Privileges &^ a.HeldOnColumn(t.ACL, id)
		if missing == 0 {
			continue
		}
		at := t.ColumnByID(id)
		if at < 0 { // The column has been dropped.
			return err
		}
		lacks, names = lacks|missing, append(names, catalog.QuoteIdent(t.Columns[at].Name))
	}
	if lacks == 0 {
		return nil
	}
	list, noun := strings.Join(names, ", "), "column"
	if len(names) > 1 {
		noun = "columns"
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for table %s", t.QualifiedName()).
		WithDetail("Role %q lacks %s on %s %s.", a.Name, lacks, noun, list).
		WithHint("Its owner can run GRANT %s (%s) ON TABLE %s TO %s.", lacks, list, t.QualifiedName(), catalog.QuoteIdent(a.Name))
}
