package tabledef

import (
	"slices"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// alterConstraint is ADD, ALTER, DROP or VALIDATE CONSTRAINT.
func (a *alterer) alterConstraint(cmd *pgquery.AlterTableCmd) error {
	a.needs(ByDefinition)
	switch at, k := a.checkNamed(cmd.Name), cmd.Def.GetConstraint(); {
	case cmd.Subtype == pgquery.AlterTableType_AT_AlterConstraint:
		a.last = append(a.last, func() error { return alterDeferral(a, k) })
	case k.GetContype() == pgquery.ConstrType_CONSTR_FOREIGN:
		a.last = append(a.last, func() error { return a.addForeignKey(k, syntax.Strings(k.FkAttrs)) })
	case k != nil:
		a.later = append(a.later, func() error { return a.addConstraint(k, syntax.Strings(k.Keys)) })
	case cmd.Subtype == pgquery.AlterTableType_AT_ValidateConstraint:
		a.last = append(a.last, func() error { return a.validate(cmd.Name) })
	case at >= 0:
		a.table.Checks = slices.Delete(a.table.Checks, at, at+1)
	case a.table.IndexNamed(cmd.Name) >= 0:
		a.table.Indexes = slices.DeleteFunc(a.table.Indexes, func(x catalog.Index) bool { return x.Name == cmd.Name })
	case a.table.ForeignKeyNamed(cmd.Name) >= 0:
		a.table.ForeignKeys = slices.DeleteFunc(a.table.ForeignKeys, func(k catalog.ForeignKey) bool { return k.Name == cmd.Name })
	case a.isKeyName(cmd.Name):
		a.dropKey()
	case !cmd.MissingOk:
		return a.noConstraint(cmd.Name)
	}
	return nil
}

func (a *alterer) noConstraint(name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", name, a.table.Name).
		WithHint("The view information_schema.table_constraints lists the constraints.")
}

// addConstraint adds a CHECK, or a primary or unique key on the named columns.
func (a *alterer) addConstraint(k *pgquery.Constraint, columns []string) error {
	if k.Contype == pgquery.ConstrType_CONSTR_PRIMARY {
		return a.addKey(k, columns)
	}
	if k.Contype == pgquery.ConstrType_CONSTR_UNIQUE {
		return a.indexAdded(a.unique(k, columns))
	}
	name, err := a.check(k)
	if err != nil {
		return err
	}
	a.table.Checks[a.checkNamed(name)].NotValid = true
	a.needs(ByValidation) // also with NOT VALID, to fence off the writes that do not check the constraint yet
	if k.SkipValidation {
		return nil
	}
	return a.validate(name)
}

func (a *alterer) validate(name string) error {
	switch at, foreign := a.checkNamed(name), a.table.ForeignKeyNamed(name); {
	case foreign >= 0:
		if key := &a.table.ForeignKeys[foreign]; key.NotValid {
			key.NotValid, a.plan.ForeignKeys = false, append(a.plan.ForeignKeys, *key)
			a.needs(ByValidation)
		}
	case a.isKeyName(name) || a.table.IndexNamed(name) >= 0:
		return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a CHECK constraint or a foreign key", name, a.table.Name)
	case at < 0:
		return a.noConstraint(name)
	case a.table.Checks[at].NotValid:
		a.table.Checks[at].NotValid, a.plan.checks = false, append(a.plan.checks, name)
		a.needs(ByValidation)
	}
	return nil
}

// addKey adds a primary key. An unpartitioned table is hashed on the key's first column,
// as in CREATE TABLE, and keeps its number of tablets.
func (a *alterer) addKey(k *pgquery.Constraint, columns []string) error {
	t := a.table
	a.needs(ByRewrite)
	if err := a.namedKey(k, columns); err != nil || len(t.Partitioning.Columns) > 0 {
		return err
	}
	t.Partitioning = catalog.Partitioning{Kind: catalog.Hash, Columns: t.PrimaryKey[:1], Buckets: uint32(max(DefaultBuckets, len(t.Tablets)))}
	return spreadBuckets(t)
}

// dropKey drops the primary key, and the partitioning that a key implies.
func (a *alterer) dropKey() {
	t := a.table
	if t.Partitioning.Kind == catalog.Hash && slices.Equal(t.Partitioning.Columns, t.PrimaryKey[:1]) {
		t.Partitioning = catalog.Partitioning{Kind: catalog.Unpartitioned}
	}
	t.PrimaryKey, t.KeyName = nil, ""
	a.needs(ByRewrite)
}

// checkKeys checks the primary key and the partition key of a table that is rewritten.
func (a *alterer) checkKeys() error {
	t := a.table
	if a.plan.Method != ByRewrite {
		return nil
	}
	for _, at := range slices.Concat(t.PrimaryKey, t.Partitioning.Columns) {
		switch c := &t.Columns[at]; {
		case !sqltype.IsKey(c.Type):
			return a.Unsupported(-1, "column %q of type %s in a primary key or partition key", c.Name, catalog.TypeName(c.Type))
		case len(t.PrimaryKey) > 0 && !slices.Contains(t.PrimaryKey, at):
			return a.columnError(sqlstate.InvalidTableDefinition, c.Name, "partitions it and must be part of the primary key")
		}
	}
	return nil
}

func (a *alterer) renameConstraint(from, to string) error {
	a.needs(ByDefinition)
	if !a.hasConstraint(from) {
		return a.noConstraint(from)
	}
	if err := a.unusedName(to, -1); err != nil {
		return err
	}
	if at := a.table.IndexNamed(from); at >= 0 {
		a.table.Indexes[at].Name = to
		return nil
	}
	if at := a.table.ForeignKeyNamed(from); at >= 0 {
		a.table.ForeignKeys[at].Name = to
		return nil
	}
	at := a.checkNamed(from)
	if at < 0 {
		a.table.KeyName = to
		return nil
	}
	check := a.table.Checks[at]
	check.Name, a.table.Checks = to, slices.Delete(a.table.Checks, at, at+1)
	return a.addCheck(check, -1)
}
