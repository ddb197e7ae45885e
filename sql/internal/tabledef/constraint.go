package tabledef

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/semantics"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// columnConstraints applies the clauses of a column that need no other column.
func (c *creation) columnConstraints(def *pgquery.ColumnDef, at int) (err error) {
	column, declaredNull := &c.table.Columns[at], false
	clauses, err := columnClauses(c.Binder, def)
	if err != nil {
		return err
	}
	for _, k := range clauses {
		switch k.Contype {
		case pgquery.ConstrType_CONSTR_NULL:
			declaredNull = true
		case pgquery.ConstrType_CONSTR_NOTNULL:
			column.Nullable = false
		case pgquery.ConstrType_CONSTR_DEFAULT, pgquery.ConstrType_CONSTR_IDENTITY, pgquery.ConstrType_CONSTR_GENERATED:
			err = c.valueSource(column, k)
		case pgquery.ConstrType_CONSTR_PRIMARY:
			err = c.primaryKey(k, []int{at})
		case pgquery.ConstrType_CONSTR_CHECK, pgquery.ConstrType_CONSTR_UNIQUE, pgquery.ConstrType_CONSTR_FOREIGN:
		default:
			err = c.Unsupported(k.Location, "%s", constraintName(k.Contype))
		}
		if err != nil {
			return err
		}
		if declaredNull && !column.Nullable {
			return c.ErrorAt(sqlstate.SyntaxError, k.Location, "column %q is declared both NULL and NOT NULL", column.Name)
		}
	}
	return nil
}

// valueSource applies DEFAULT, GENERATED ... AS IDENTITY or GENERATED ALWAYS AS (...).
func (c *creation) valueSource(column *catalog.Column, k *pgquery.Constraint) error {
	if column.Default != "" || column.Sequence != nil || column.Generated != "" {
		return c.ErrorAt(sqlstate.SyntaxError, k.Location, "column %q has two defaults", column.Name).
			WithHint("A column takes only one of DEFAULT, a serial type and GENERATED.")
	}
	switch k.Contype {
	case pgquery.ConstrType_CONSTR_IDENTITY:
		return c.identity(column, k)
	case pgquery.ConstrType_CONSTR_GENERATED:
		column.Generated = "NULL" // until all columns are known
		return nil
	}
	d, err := c.defaultSQL(k.RawExpr, column)
	if d.constant {
		column.Default, column.WrittenDefault = d.text, d.written
	} else {
		d.replace(column)
	}
	return err
}

func constraintName(t pgquery.ConstrType) string {
	if t == pgquery.ConstrType_CONSTR_EXCLUSION {
		return "an exclusion constraint"
	}
	return "this kind of constraint"
}

// tableConstraints binds the clauses that may refer to any column.
func (c *creation) tableConstraints() error {
	for _, n := range c.stmt.TableElts {
		clauses, err := columnClauses(c.Binder, n.GetColumnDef())
		if err != nil {
			return err
		}
		for _, k := range clauses {
			switch k.Contype {
			case pgquery.ConstrType_CONSTR_CHECK:
				_, err = c.check(k)
			case pgquery.ConstrType_CONSTR_UNIQUE:
				err = c.unique(k, []string{n.GetColumnDef().Colname})
			case pgquery.ConstrType_CONSTR_GENERATED:
				err = c.generate(&c.table.Columns[c.table.Column(n.GetColumnDef().Colname)], k.RawExpr)
			}
			if err != nil {
				return err
			}
		}
		switch k := n.GetConstraint(); {
		case k == nil, k.Contype == pgquery.ConstrType_CONSTR_FOREIGN:
		case k.Contype == pgquery.ConstrType_CONSTR_CHECK:
			_, err = c.check(k)
		case k.Contype == pgquery.ConstrType_CONSTR_UNIQUE:
			err = c.unique(k, syntax.Strings(k.Keys))
		case k.Contype == pgquery.ConstrType_CONSTR_PRIMARY:
			err = c.namedKey(k, syntax.Strings(k.Keys))
		default:
			err = c.Unsupported(k.Location, "%s", constraintName(k.Contype))
		}
		if err != nil {
			return err
		}
	}
	return c.verifyExpressions()
}

// namedKey declares a primary key on the named columns.
func (c *creation) namedKey(k *pgquery.Constraint, columns []string) error {
	ordinals, err := c.ordinals(columns, k.Location)
	if err != nil {
		return err
	}
	return c.primaryKey(k, ordinals)
}

func (c *creation) primaryKey(k *pgquery.Constraint, ordinals []int) error {
	if k.Deferrable { // A tablet finds, locks and replaces its rows by this key.
		return c.Unsupported(k.Location, "a deferrable primary key").WithHint("Declare the columns NOT NULL and UNIQUE ... DEFERRABLE instead.")
	}
	if err := cmp.Or(c.OnlyFields(k, "contype", "conname", "keys", "options"), c.IndexOptions(k.Options)); err != nil {
		return err
	}
	if len(c.table.PrimaryKey) > 0 {
		return c.ErrorAt(sqlstate.InvalidTableDefinition, k.Location, "table %q has two primary keys", c.table.Name)
	}
	c.table.KeyName = k.Conname
	if err := c.unusedName(c.table.PrimaryKeyName(), k.Location); err != nil {
		return err
	}
	c.table.PrimaryKey = ordinals
	for _, at := range ordinals {
		c.table.Columns[at].Nullable = false
	}
	return nil
}

func (c *creation) isKeyName(name string) bool {
	return len(c.table.PrimaryKey) > 0 && name == c.table.PrimaryKeyName()
}

// checkNamed returns the place of a CHECK constraint, or -1.
func (c *creation) checkNamed(name string) int {
	return slices.IndexFunc(c.table.Checks, func(k catalog.Check) bool { return k.Name == name })
}

func (c *creation) hasConstraint(name string) bool {
	return c.isKeyName(name) || c.checkNamed(name) >= 0 || c.table.IndexNamed(name) >= 0 || c.table.ForeignKeyNamed(name) >= 0
}

func (c *creation) unusedName(name string, location int32) error {
	if c.hasConstraint(name) {
		return c.ErrorAt(sqlstate.DuplicateObject, location, "constraint %q of relation %q already exists", name, c.table.Name)
	}
	return nil
}

// maxChecks bounds the CHECK constraints of a table.
const maxChecks = MaxColumns

func (c *creation) addCheck(check catalog.Check, location int32) error {
	if len(c.table.Checks) == maxChecks {
		return c.ErrorAt(sqlstate.ProgramLimitExceeded, location, "table %q has more than %d CHECK constraints", c.table.Name, maxChecks)
	}
	if err := c.unusedName(check.Name, location); err != nil {
		return err
	}
	at, _ := slices.BinarySearchFunc(c.table.Checks, check.Name, func(k catalog.Check, name string) int { return cmp.Compare(k.Name, name) })
	c.table.Checks = slices.Insert(c.table.Checks, at, check)
	return nil
}

// ordinal resolves a column name. An unquoted name may differ from the column's in case.
func (c *creation) ordinal(name string, location int32) (int, error) {
	written := int32(-1) // The location may be that of a whole clause.
	if c.Semantics.Has(semantics.PreserveNames) {
		written = location
	} else if at := c.table.Column(name); at >= 0 {
		return at, nil
	}
	rel, _ := querybind.TableRelation(c.table, location)
	spelling, err := c.MatchColumn(name, written, querybind.NamesOf(rel.Columns))
	at := c.table.Column(spelling)
	if err == nil && at < 0 {
		err = c.scalar.Columns.NoColumn(name, name, rel.Columns, location)
	}
	return at, err
}

// hasColumn reports whether the name of a new column is taken by one of the table, other than except.
func hasColumn(c *creation, name, except string) bool {
	return c.table.Column(name) >= 0 || c.Semantics.Has(semantics.PreserveNames) &&
		slices.ContainsFunc(c.table.Columns, func(other catalog.Column) bool { return other.Name != except && strings.EqualFold(other.Name, name) })
}

// ordinals resolves the columns of a key.
func (c *creation) ordinals(names []string, location int32) (out []int, err error) {
	for _, name := range names {
		at, err := c.ordinal(name, location)
		if err != nil {
			return nil, err
		}
		if slices.Contains(out, at) {
			return nil, c.ErrorAt(sqlstate.DuplicateColumn, location, "column %q is named twice in a key", name)
		}
		out = append(out, at)
	}
	return out, nil
}

// checkKey checks that the key's columns can be encoded as one.
func (c *creation) checkKey() error {
	for _, at := range c.table.PrimaryKey {
		if column := &c.table.Columns[at]; !sqltype.IsKey(column.Type) {
			return c.Unsupported(c.stmt.Relation.Location, "column %q of type %s in a primary key", column.Name, catalog.TypeName(column.Type))
		}
	}
	return nil
}
