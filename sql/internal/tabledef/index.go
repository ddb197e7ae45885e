package tabledef

import (
	"cmp"
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/planner"
	"skein/sql/internal/ddltext"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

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
	options, err := c.constraintOptions(syntax.Strings(k.Including), k.Options, k.Location)
	if err := cmp.Or(c.OnlyFields(k, "contype", "conname", "keys", "including", "options", "deferrable", "initdeferred"), err); err != nil {
		return err
	}
	deferral, err := deferralOf(c.Binder, k)
	if err != nil {
		return err
	}
	return c.addIndex(catalog.Index{Name: k.Conname, Unique: true, Constraint: true, Deferral: deferral, Options: options}, columns, k.Location)
}

// addIndex appends an index on the named columns.
func (c *creation) addIndex(x catalog.Index, columns []string, location int32) error {
	ordinals, err := c.ordinals(columns, location)
	if err != nil {
		return err
	}
	for _, at := range ordinals {
		x.Columns = append(x.Columns, c.table.ColumnID(at))
	}
	return c.appendIndex(x, location)
}

// appendIndex appends an index that has its key, and names it if necessary.
func (c *creation) appendIndex(x catalog.Index, location int32) error {
	t := c.table
	elements := ddltext.IndexElements(t, x)
	if len(t.Indexes) == maxIndexes || len(elements)+len(x.Options.Include) > maxIndexColumns {
		return c.ErrorAt(sqlstate.ProgramLimitExceeded, location, "a table can have at most %d indexes, of at most %d columns each", maxIndexes, maxIndexColumns)
	}
	stem, label := t.Name, "idx"
	for _, element := range elements {
		stem += "_" + element.Name
	}
	for _, at := range t.Ordinals(x.Options.Include) {
		stem += "_" + t.Columns[at].Name
	}
	if x.Constraint {
		label = "key"
	}
	if x.Name == "" {
		x.Name = catalog.DerivedName(stem, label, func(name string) bool {
			others := c.lookup.Env.Relations.Indexes
			return c.hasConstraint(name) || others != nil && others.IndexElsewhere(t, name)
		})
	}
	if err := c.unusedName(x.Name, location); err != nil {
		return err
	}
	t.Indexes = append(t.Indexes, x)
	return nil
}

// checkIndexes checks the types of the columns of each index.
func (c *creation) checkIndexes() error {
	for _, x := range c.table.Indexes {
		if x.Computed() || x.Keyless() {
			if err := checkComputed(c.scalar.Ctx, c.table, x); err != nil {
				return err
			}
			continue
		}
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
		from.Options.Include = slices.Clone(from.Options.Include)
		for i, at := range source.Ordinals(from.Options.Include) {
			from.Options.Include[i] = c.table.ColumnID(c.table.Column(source.Columns[at].Name))
		}
		from.Name, from.Columns, from.NotValid, from.Comment = "", nil, false, ""
		if err := c.addIndex(from, columns, location); err != nil {
			return err
		}
	}
	return nil
}

// createIndex applies the action of a CREATE INDEX.
func (a *alterer) createIndex(stmt *pgquery.IndexStmt) error {
	if catalog.IsKeylessMethod(stmt.AccessMethod) {
		return a.createKeyless(stmt)
	}
	options, err := a.indexOptions(stmt)
	if err != nil {
		return err
	}
	var columns []string
	for _, n := range stmt.IndexParams {
		if _, err := a.elementExpr(n.GetIndexElem(), -1); err != nil {
			return err
		}
		columns = append(columns, n.GetIndexElem().GetName())
	}
	if stmt.WhereClause == nil && !slices.Contains(columns, "") {
		return a.indexAdded(a.addIndex(catalog.Index{Name: stmt.Idxname, Unique: stmt.Unique, Options: options}, columns, -1))
	}
	x, err := a.defineIndex(stmt.IndexParams, stmt.WhereClause, options)
	if err != nil {
		return err
	}
	x.Name, x.Unique = stmt.Idxname, stmt.Unique
	return a.indexAdded(a.appendIndex(x, -1))
}

// indexAdded plans the work for the newest index, unless failure says that adding it has failed.
func (a *alterer) indexAdded(failure error) error {
	if a.needs(ByDefinition); failure != nil {
		return failure
	}
	x := a.table.Indexes[len(a.table.Indexes)-1]
	bound, err := BindIndex(a.scalar.Ctx, a.table, x)
	if err != nil {
		return err
	}
	if x.Unique || slices.ContainsFunc(bound.exprs(), planner.CanFail) {
		a.plan.Unique = append(a.plan.Unique, x)
		a.needs(ByValidation)
	}
	return nil
}
