package tabledef

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// domainBinder changes a domain as a table with one column.
type domainBinder struct {
	definition *creation
	base       *catalog.Column
	domain     catalog.Domain
	// unproven has the constraints that stored values must be checked against.
	unproven catalog.Domain
}

func newDomainBinder(b *Binder, o *catalog.Object) *domainBinder {
	t := o.DomainTable()
	d := &domainBinder{definition: &creation{Binder: b, table: t}, base: &t.Columns[0], domain: *o.Domain, unproven: catalog.Domain{Base: o.Domain.Base}}
	d.unproven.Base.Nullable, d.unproven.Base.Domain = true, nil
	return d
}

// finish gives o the new definition.
func (d *domainBinder) finish(o *catalog.Object) error {
	d.domain.Base, d.domain.Checks = *d.base, d.definition.table.Checks
	o.Domain = new(d.domain)
	return d.definition.verifyExpressions()
}

// maxDomainDepth bounds a chain of domains, of which each column has a copy.
const maxDomainDepth = 16

// CreateDomain gives o, which has only its name, the definition of a CREATE DOMAIN.
func CreateDomain(b *Binder, o *catalog.Object, stmt *pgquery.CreateDomainStmt) error {
	base := catalog.Column{Name: catalog.DomainValue, Nullable: true}
	if err := declareType(b, &base, &pgquery.ColumnDef{TypeName: stmt.TypeName, CollClause: stmt.CollClause}); err != nil {
		return err
	}
	if len(base.Domains()) == maxDomainDepth {
		return b.ErrorAt(sqlstate.ProgramLimitExceeded, stmt.TypeName.Location, "domains are nested more than %d levels deep", maxDomainDepth)
	}
	if base.Domain != nil { // As in PostgreSQL, later changes of that default do not follow.
		from := &base.Domain.Domain.Base
		base.Default, base.WrittenDefault, base.Calls, base.NumericRules = from.Default, from.WrittenDefault, from.Calls, from.NumericRules
	}
	o.Domain = &catalog.Domain{Base: base}
	d, seen := newDomainBinder(b, o), map[pgquery.ConstrType]int{}
	for _, n := range stmt.Constraints {
		k := n.GetConstraint()
		switch seen[k.Contype]++; {
		case seen[pgquery.ConstrType_CONSTR_DEFAULT] > 1:
			return b.ErrorAt(sqlstate.SyntaxError, k.Location, "domain %q has two defaults", o.Name)
		case seen[pgquery.ConstrType_CONSTR_NULL] > 0 && seen[pgquery.ConstrType_CONSTR_NOTNULL] > 0:
			return b.ErrorAt(sqlstate.SyntaxError, k.Location, "domain %q is declared both NULL and NOT NULL", o.Name)
		}
		if err := d.add(k); err != nil {
			return err
		}
	}
	return d.finish(o)
}

// AlterDomain changes the default or a constraint of o. It returns a version of the domain with only the constraints that
// stored values must be checked against.
func AlterDomain(b *Binder, o *catalog.Object, stmt *pgquery.AlterDomainStmt) (unproven *catalog.Object, err error) {
	d := newDomainBinder(b, o)
	switch stmt.Subtype {
	case "T":
		err = d.setDefault(stmt.Def)
	case "O":
		err = d.add(&pgquery.Constraint{Contype: pgquery.ConstrType_CONSTR_NOTNULL, Location: -1})
	case "N":
		d.base.Nullable, d.domain.NotNullName = true, ""
	case "C":
		err = d.add(stmt.Def.GetConstraint())
	case "X":
		err = d.drop(stmt.Name, stmt.MissingOk)
	case "V":
		err = d.validate(stmt.Name)
	default:
		err = b.Unsupported(-1, "this form of ALTER DOMAIN")
	}
	if err != nil {
		return nil, err
	}
	return &catalog.Object{ID: o.ID, Schema: o.Schema, Name: o.Name, Domain: &d.unproven}, d.finish(o)
}

// RenameDomainConstraint renames a constraint of o.
func RenameDomainConstraint(b *Binder, o *catalog.Object, from, to string) error {
	d := newDomainBinder(b, o)
	if err := cmp.Or(d.require(from), d.unused(to, -1)); err != nil {
		return err
	}
	if at, checks := d.definition.checkNamed(from), d.definition.table.Checks; at >= 0 {
		checks[at].Name = to
		slices.SortFunc(checks, func(a, b catalog.Check) int { return strings.Compare(a.Name, b.Name) })
	} else {
		d.domain.NotNullName = to
	}
	return d.finish(o)
}

// CommentOnDomainConstraint sets the comment on a check of o.
func CommentOnDomainConstraint(b *Binder, o *catalog.Object, name, text string) error {
	d := newDomainBinder(b, o)
	check, err := d.check(name)
	if err != nil {
		return err
	}
	check.Comment = text
	return d.finish(o)
}

func (d *domainBinder) has(name string) bool {
	return name == d.domain.NotNullName || d.definition.checkNamed(name) >= 0
}

func (d *domainBinder) require(name string) error {
	if d.has(name) {
		return nil
	}
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of domain %q does not exist", name, d.definition.table.Name).
		WithHint("The table pg_constraint lists the constraints.")
}

func (d *domainBinder) unused(name string, location int32) error {
	if !d.has(name) {
		return nil
	}
	return d.definition.ErrorAt(sqlstate.DuplicateObject, location, "constraint %q for domain %q already exists", name, d.definition.table.Name)
}

func (d *domainBinder) check(name string) (*catalog.Check, error) {
	if at := d.definition.checkNamed(name); at >= 0 {
		return &d.definition.table.Checks[at], nil
	}
	if err := d.require(name); err != nil {
		return nil, err
	}
	return nil, sqlstate.New(sqlstate.WrongObjectType, "constraint %q of domain %q is not a CHECK constraint", name, d.definition.table.Name)
}

func (d *domainBinder) add(k *pgquery.Constraint) error {
	switch k.Contype {
	case pgquery.ConstrType_CONSTR_NULL:
		return nil
	case pgquery.ConstrType_CONSTR_DEFAULT:
		return d.setDefault(k.RawExpr)
	case pgquery.ConstrType_CONSTR_CHECK:
		return d.addCheck(k)
	case pgquery.ConstrType_CONSTR_NOTNULL:
		if !d.base.Nullable {
			return nil
		}
		name := cmp.Or(k.Conname, catalog.DerivedName(d.definition.table.Name, "not_null", d.has))
		err := d.unused(name, k.Location)
		d.base.Nullable, d.unproven.Base.Nullable, d.domain.NotNullName = false, false, name
		d.domain.Epoch++
		return err
	}
	return d.definition.ErrorAt(sqlstate.SyntaxError, k.Location, "a domain takes only DEFAULT, NULL, NOT NULL and CHECK")
}

func (d *domainBinder) addCheck(k *pgquery.Constraint) error {
	c := d.definition
	if k.IsNoInherit {
		return c.ErrorAt(sqlstate.InvalidObjectDefinition, k.Location, "the check of a domain cannot be NO INHERIT")
	}
	k = proto.CloneOf(k)
	k.Conname = cmp.Or(k.Conname, catalog.DerivedName(c.table.Name, "check", d.has))
	if err := d.unused(k.Conname, k.Location); err != nil {
		return err
	}
	if _, err := c.check(k); err != nil {
		return err
	}
	c.table.Checks[c.checkNamed(k.Conname)].NotValid = true
	d.domain.Epoch++
	if k.SkipValidation {
		return nil
	}
	return d.validate(k.Conname)
}

func (d *domainBinder) validate(name string) error {
	check, err := d.check(name)
	if err != nil {
		return err
	}
	check.NotValid, d.unproven.Checks = false, append(d.unproven.Checks, *check)
	d.domain.Epoch++
	return nil
}

func (d *domainBinder) drop(name string, ifExists bool) error {
	if err := d.require(name); err != nil && !ifExists {
		return err
	}
	if name == d.domain.NotNullName {
		d.base.Nullable, d.domain.NotNullName = true, ""
	}
	t := d.definition.table
	t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return k.Name == name })
	return nil
}

// setDefault drops the default if n is nil.
func (d *domainBinder) setDefault(n *pgquery.Node) (err error) {
	var value storedDefault
	if n != nil && !n.GetAConst().GetIsnull() {
		for call := range querybind.SequenceNames(n) {
			return d.definition.Unsupported(call.Location, "a sequence in the default of a domain").WithHint("Give the default to the columns.")
		}
		value, err = d.definition.defaultSQL(n, d.base)
	}
	if value.calls.IsLive() && value.calls.Named != nil { // It could read a table that has the domain.
		return d.definition.Unsupported(syntax.Location(n), "%s, which reads the session or the catalog, in the default of a domain", value.calls.Named[0]).
			WithHint("Give the default to the columns.")
	}
	value.replace(d.base)
	d.base.Missing = "NULL" // A domain has no rows.
	return err
}

// WithoutOwnDomain removes the cast from a default that is cast to the domain of its column. Each write checks the value anyway.
func WithoutOwnDomain(r *syntax.Reporter, n *pgquery.Node, c *catalog.Column) *pgquery.Node {
	if cast := n.GetTypeCast(); cast != nil && c.Domain != nil {
		if o, _ := sqltype.FindDomain(r, cast.TypeName); o != nil && c.HasDomain(o.ID) { // Binding the cast reports an error.
			return WithoutOwnDomain(r, cast.Arg, c)
		}
	}
	return n
}
