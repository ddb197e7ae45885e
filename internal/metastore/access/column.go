package access

import (
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/privilege"
	"skein/sqlstate"
)

// ReadsColumn reports whether the role has SELECT on the column with an ordinal, or on its whole table.
func (a Access) ReadsColumn(t *catalog.Table, ordinal int) bool {
	return t.System || a.HeldOnColumn(t.ACL, t.ColumnID(ordinal))&privilege.Select != 0
}

// SeesColumn reports whether the role owns a table or view, or has a privilege on it or on the column with an ordinal.
func (a Access) SeesColumn(t *catalog.Table, ordinal int) bool {
	return t.System || a.Owns(t.ACL) || a.HeldOnColumn(t.ACL, t.ColumnID(ordinal)) != 0
}

// ReadsAllValues reports whether the role may read a column in all rows, and so may see its statistics.
func (a Access) ReadsAllValues(t *catalog.Table, ordinal int) bool {
	return a.ReadsColumn(t, ordinal) && !a.HidesRows(t)
}

// WithoutHiddenSplits returns a table without the bounds of its tablets, unless the role may read all values of
// the partition key. A bound is such a value.
func (a Access) WithoutHiddenSplits(t *catalog.Table) *catalog.Table {
	if !slices.ContainsFunc(t.Partitioning.Columns, func(at int) bool { return !a.ReadsAllValues(t, at) }) {
		return t
	}
	masked := *t
	masked.Tablets = slices.Clone(t.Tablets)
	for i := range masked.Tablets {
		masked.Tablets[i].KeyLow, masked.Tablets[i].KeyHigh = nil, nil
	}
	return &masked
}

// Columns checks privileges on the columns with some ordinals, or without ordinals on any one column.
func (a Access) Columns(t *catalog.Table, wanted privilege.Set, ordinals ...int) error {
	return a.Need(t, privilege.Need{Privileges: wanted, OnColumns: true, Columns: WithColumns("", t, ordinals)})
}

// WithColumns returns a set with the ids of further columns of a table. A negative ordinal stands for a column that is gone.
func WithColumns(set privilege.ColumnSet, t *catalog.Table, ordinals []int) privilege.ColumnSet {
	for _, at := range ordinals {
		id := 0
		if at >= 0 {
			id = t.ColumnID(at)
		}
		set = set.With(id)
	}
	return set
}

// CheckColumnGate refuses a change of the grants on columns while the gate compat.ColumnPrivileges is closed.
func CheckColumnGate(cluster compat.Cluster) *sqlstate.Error {
	if cluster.Open(compat.ColumnPrivileges) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "privileges on columns are not available while the cluster's upgrade is not finalized").
		WithHint("Run skein admin upgrade finalize.")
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
