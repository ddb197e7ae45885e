package catalog

import "slices"

// A column of a domain has the type of the domain's base, and a copy of the domain. A worker therefore enforces the
// constraints without a catalog. The meta group keeps the copies current.

// DomainValue is the column name by which the checks of a domain read its value.
const DomainValue = "value"

// Domain is the definition of a domain. It needs the gate compat.Domains. A stored Domain is immutable.
type Domain struct {
	// Base has the base type, which may be a domain, the default, and NOT NULL. Its name is DomainValue.
	Base Column `json:"base"`
	// NotNullName is the name of the NOT NULL constraint.
	NotNullName string `json:"not_null_name,omitempty"`
	// Checks are ordered by name.
	Checks []Check `json:"checks,omitempty"`
	// Epoch rises whenever a constraint is added or validated. Values that were written under a copy with a lower
	// one may violate the domain.
	Epoch uint64 `json:"epoch,omitempty"`
}

// DomainTable describes a domain as a table with one column, so that the code for the expressions of tables applies to it.
func (o *Object) DomainTable() *Table {
	return &Table{Schema: o.Schema, Name: o.Name, Columns: []Column{o.Domain.Base}, Checks: slices.Clone(o.Domain.Checks)}
}

// WithDomainTable returns a copy of a domain that has the definition of a changed DomainTable.
func (o *Object) WithDomainTable(t *Table) *Object {
	out, d := *o, *o.Domain
	d.Base, d.Checks, out.Domain = t.Columns[0], t.Checks, &d
	return &out
}

// DomainCopy returns what a column records of a domain. It returns nil for nil, and for another kind of object.
func (o *Object) DomainCopy() *Object {
	if o == nil || o.Domain == nil {
		return nil
	}
	return &Object{ID: o.ID, Schema: o.Schema, Name: o.Name, Domain: o.Domain}
}

// ForStoredValues returns a copy of a domain, which may be nil, without the constraints that a value of it can violate:
// the checks that are not valid, and NOT NULL, which an outer join does not keep.
func (o *Object) ForStoredValues() *Object {
	if o == nil {
		return nil
	}
	t := o.DomainTable()
	t.Checks = slices.DeleteFunc(t.Checks, func(k Check) bool { return k.NotValid })
	t.Columns[0].Nullable, t.Columns[0].Domain = true, t.Columns[0].Domain.ForStoredValues()
	return o.WithDomainTable(t)
}

// DomainUses returns the types and functions that a domain depends on, with repeats.
func (o *Object) DomainUses() []ObjectID {
	t := o.DomainTable()
	ids := new(View).Uses(t.Columns)
	for _, c := range t.Callers() {
		for _, f := range c.All() {
			ids = append(ids, f.ID)
		}
	}
	return ids
}

// DomainID returns the id of the column's domain, or 0.
func (c *Column) DomainID() ObjectID {
	if c.Domain == nil {
		return 0
	}
	return c.Domain.ID
}

// Domains returns the column's domain after those that it is based on, which is the order of their checks.
func (c *Column) Domains() []*Object {
	if c.Domain == nil {
		return nil
	}
	return append(c.Domain.Domain.Base.Domains(), c.Domain)
}

// HasDomain reports whether the column's type is a domain, or is based on it.
func (c *Column) HasDomain(id ObjectID) bool {
	return c.Domain != nil && (c.Domain.ID == id || c.Domain.Domain.Base.HasDomain(id))
}

// StaleDomain returns one of the column's Domains that a catalog lacks or has with further constraints, or nil.
func (c *Column) StaleDomain(object func(ObjectID) *Object) *Object {
	for _, was := range c.Domains() {
		if now := object(was.ID); now == nil || now.Domain == nil || now.Domain.Epoch != was.Domain.Epoch {
			return was
		}
	}
	return nil
}

// HasDomains reports whether one of some columns has a domain.
func HasDomains(columns []Column) bool {
	return slices.ContainsFunc(columns, func(c Column) bool { return c.Domain != nil })
}

// ColumnsWithDomains returns columns with a catalog's versions of their domains. A column whose domain is gone gets the base type.
func ColumnsWithDomains(columns []Column, object func(ObjectID) *Object) []Column {
	if !HasDomains(columns) {
		return columns
	}
	columns = slices.Clone(columns)
	for i, c := range columns {
		if c.Domain != nil {
			columns[i].Domain = object(c.Domain.ID).DomainCopy()
		}
	}
	return columns
}
