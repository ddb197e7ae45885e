package definitions

import (
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func addColumn(t *catalog.Table, a *metastore.AlterAction) (bool, *sqlstate.Error) {
	if a.Column == nil {
		return false, sqlstate.New(sqlstate.InvalidParameter, "no column to add to table %s", t.QualifiedName())
	}
	c := *a.Column
	switch {
	case t.Column(c.Name) >= 0 && a.Quiet:
		return false, nil
	case t.Column(c.Name) >= 0:
		return false, sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", c.Name, t.Name)
	case !c.Nullable && c.Default == "":
		return false, sqlstate.New(sqlstate.InvalidTableDefinition, "column %q of table %s needs a default to be NOT NULL", c.Name, t.QualifiedName())
	}
	c.ID = 0
	t.Columns = append(t.Columns, c)
	t.AssignColumnIDs()
	return true, nil
}

func dropColumn(t *catalog.Table, a *metastore.AlterAction) (bool, *sqlstate.Error) {
	at := t.Column(a.Name)
	switch {
	case at < 0 && a.Quiet:
		return false, nil
	case at < 0:
		return false, undefinedColumn(t, a.Name)
	case slices.Contains(t.PrimaryKey, at):
		return false, sqlstate.New(sqlstate.FeatureNotSupported, "column %q of relation %q belongs to the primary key and cannot be dropped", a.Name, t.Name)
	case slices.Contains(t.Partitioning.Columns, at):
		return false, sqlstate.New(sqlstate.FeatureNotSupported, "column %q of relation %q partitions it and cannot be dropped", a.Name, t.Name)
	case len(t.Columns) == 1:
		return false, sqlstate.New(sqlstate.FeatureNotSupported, "column %q is the only one of relation %q and cannot be dropped", a.Name, t.Name).
			WithHint("Drop the table.")
	}
	t.Columns = slices.Delete(t.Columns, at, at+1)
	t.PrimaryKey = withoutOrdinal(t.PrimaryKey, at)
	t.Partitioning.Columns = withoutOrdinal(t.Partitioning.Columns, at)
	return true, nil
}

// withoutOrdinal renumbers column ordinals after a column that is not among them is dropped.
func withoutOrdinal(ordinals []int, gone int) []int {
	out := slices.Clone(ordinals)
	for i, o := range out {
		if o > gone {
			out[i]--
		}
	}
	return out
}

func renameColumn(t *catalog.Table, a *metastore.AlterAction) (bool, *sqlstate.Error) {
	at := t.Column(a.Name)
	switch {
	case at < 0:
		return false, undefinedColumn(t, a.Name)
	case t.Column(a.NewName) >= 0:
		return false, sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", a.NewName, t.Name)
	}
	t.Columns[at].Name = a.NewName
	return true, nil
}

func undefinedColumn(t *catalog.Table, name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", name, t.Name)
}
