package tabledef

import (
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/sqltype"
	"skein/sqlstate"
)

// IndexCatalog is a Catalog that has indexes.
type IndexCatalog interface {
	// IndexElsewhere reports whether a table with t's schema and another name has an index of a name.
	IndexElsewhere(t *catalog.Table, name string) bool
}

// Bounds of a table's indexes.
const (
	maxIndexes      = 64
	maxIndexColumns = 32
)

// unique adds a UNIQUE constraint on the named columns.
func (c *creation) unique(k *pgquery.Constraint, columns []string) error {
	if k.NullsNotDistinct {
		return c.Unsupported(k.Location, "NULLS NOT DISTINCT")
	}
	if err := c.OnlyFields(k, "contype", "conname", "keys"); err != nil {
		return err
	}
	return c.addIndex(catalog.Index{Name: k.Conname, Unique: true, Constraint: true}, columns, k.Location)
}

// addIndex appends an index on the named columns, and names it if necessary.
func (c *creation) addIndex(x catalog.Index, columns []string, location int32) error {
	t := c.table
	if len(t.Indexes) == maxIndexes || len(columns) > maxIndexColumns {
		return c.ErrorAt(sqlstate.ProgramLimitExceeded, location, "a table can have %d indexes of %d columns each", maxIndexes, maxIndexColumns)
	}
	ordinals, err := c.ordinals(columns, location)
	if err != nil {
		return err
	}
	stem, label := t.Name, "idx"
	for _, at := range ordinals {
		x.Columns, stem = append(x.Columns, t.ColumnID(at)), stem+"_"+t.Columns[at].Name
	}
	if x.Constraint {
		label = "key"
	}
	if x.Name == "" {
		x.Name = catalog.DerivedName(stem, label, func(name string) bool {
			others, ok := c.lookup.Tables.(IndexCatalog)
			return c.hasConstraint(name) || ok && others.IndexElsewhere(t, name)
		})
	}
	if err := c.unusedName(x.Name, location); err != nil {
		return err
	}
	t.Indexes = append(t.Indexes, x)
	return nil
}

// checkIndexes checks that the columns of each index can be encoded as a key.
func (c *creation) checkIndexes() error {
	for _, x := range c.table.Indexes {
		for _, at := range c.table.Ordinals(x.Columns) {
			if column := &c.table.Columns[at]; !sqltype.IsKey(column.Type) {
				return c.Unsupported(-1, "column %q of type %s in an index or UNIQUE constraint", column.Name, catalog.TypeName(column.Type))
			}
		}
	}
	return nil
}

// likeIndexes copies the indexes of another table, under new names.
func (c *creation) likeIndexes(source *catalog.Table, location int32) error {
	for _, from := range source.Indexes {
		var columns []string
		for _, at := range source.Ordinals(from.Columns) {
			columns = append(columns, source.Columns[at].Name)
		}
		if err := c.addIndex(catalog.Index{Unique: from.Unique, Constraint: from.Constraint}, columns, location); err != nil {
			return err
		}
	}
	return nil
}

// createIndex applies the action of a CREATE INDEX.
func (a *alterer) createIndex(stmt *pgquery.IndexStmt) error {
	var columns []string
	for _, n := range stmt.IndexParams {
		columns = append(columns, n.GetIndexElem().GetName())
	}
	return a.indexAdded(a.addIndex(catalog.Index{Name: stmt.Idxname, Unique: stmt.Unique}, columns, -1))
}

// indexAdded plans the work for the newest index, unless adding it has failed.
func (a *alterer) indexAdded(failure error) error {
	if a.needs(ByDefinition); failure != nil {
		return failure
	}
	if x := a.table.Indexes[len(a.table.Indexes)-1]; x.Unique {
		a.plan.Unique = append(a.plan.Unique, x)
		a.needs(ByValidation)
	}
	return nil
}
