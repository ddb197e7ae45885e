package system

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/privilege"
)

func fillSchemata(s *State, r *rows) {
	for _, name := range s.schemas() {
		r.row().set("schema_name", name).set("schema_owner", ownerName(shownSchemaACL(s, name)))
	}
}

// standardRelations are those of information_schema. PostgreSQL omits materialized views there.
func (s *State) standardRelations() []*catalog.Table {
	return slices.DeleteFunc(s.relations(), func(t *catalog.Table) bool { return s.PostgreSQL && t.Kind() == catalog.KindMaterializedView })
}

func fillInformationTables(s *State, r *rows) {
	for _, t := range s.standardRelations() {
		kind := "BASE TABLE"
		switch {
		case s.PostgreSQL && t.Temporary != nil:
			kind = "LOCAL TEMPORARY"
		case t.System && !isCatalogTable(t):
			kind = "VIEW"
		case t.View != nil:
			kind = strings.ToUpper(string(t.Kind()))
		}
		r.row().setTable(t).set("table_type", kind).set("is_insertable_into", yesNo(!t.ReadOnly()))
	}
}

// octetsPerCharacter is the most that UTF-8 needs.
const octetsPerCharacter = 4

func fillInformationColumns(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range s.standardRelations() {
		for i := range listedColumns(t) {
			if !access.SeesColumn(t, i) {
				continue
			}
			c := &t.Columns[i]
			g := generationOf(c)
			r.row().setTable(t).set("column_name", c.Name).set("ordinal_position", i+1).set("dtd_identifier", strconv.Itoa(i+1)).
				set("column_default", unlessZero(defaultOf(s, c))).set("is_nullable", yesNo(c.Nullable)).set("is_updatable", yesNo(!t.ReadOnly())).
				set("is_generated", g.generated).
				set("is_identity", yesNo(c.Identity != "")).set("identity_generation", g.identity).set("identity_cycle", yesNo(g.cycle)).
				set("identity_start", g.start).set("identity_increment", g.increment).set("identity_maximum", g.maximum).set("identity_minimum", g.minimum)
			if c.Domain == nil {
				setStandardType(s, r, t, c)
			} else {
				base := &c.Domain.Domain.Base
				setStandardType(s, r.setDomain(c.Domain).set("is_nullable", yesNo(c.Nullable && base.Nullable)), t, base)
			}
			if c.Generated != "" {
				r.set("generation_expression", valueOf(s, t, c))
			}
		}
	}
}

// setStandardType describes the type of a column, or the base of a domain.
func setStandardType(s *State, r *rows, t *catalog.Table, c *catalog.Column) {
	kind := declaredType(s, c)
	if r.set("data_type", kind.name).setUDT(kind); c.Domain != nil {
		return
	}
	switch {
	case kind == typeNames[arrow.DECIMAL128]:
		r.set("numeric_precision_radix", 10)
		if modifier := s.columnModifier(t, c); modifier != noTypeModifier {
			r.set("numeric_precision", (modifier-4)>>16).set("numeric_scale", (modifier-4)&0xFFFF)
		}
	case kind.bits > 0:
		r.set("numeric_precision", kind.bits).set("numeric_precision_radix", 2)
		if !arrow.IsFloating(c.Type.ID()) {
			r.set("numeric_scale", 0)
		}
	case kind.timed:
		r.set("datetime_precision", kind.digits)
	case c.MaxLength > 0 && c.Type.ID() == arrow.STRING:
		r.set("character_maximum_length", int64(c.MaxLength)).set("character_octet_length", int64(octetsPerCharacter*c.MaxLength))
	case c.Type.ID() == arrow.STRING:
		r.set("character_octet_length", 1<<30)
	}
	if s.PostgreSQL || kind.udt == "time" || kind.udt == "timetz" {
		setStandardDeclaration(r, c, kind)
	}
}

func fillTableConstraints(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, x := range s.keyConstraints(t) {
			kind, _ := x.constraintType()
			r.row().setConstraint(t, x.Name).setTable(t).set("constraint_type", kind).setStandardDeferral(x.Deferral)
			if !x.primary && s.PostgreSQL {
				r.set("nulls_distinct", "YES")
			}
		}
		for _, check := range t.Checks {
			r.row().setConstraint(t, check.Name).setTable(t).set("constraint_type", "CHECK")
		}
		for _, k := range s.foreignKeysOf(t) {
			r.row().setConstraint(t, k.Key.Name).setTable(t).set("constraint_type", "FOREIGN KEY").setStandardDeferral(k.Key.Deferral)
		}
	}
}

func fillKeyColumnUsage(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, t := range selected(s).tables {
		for _, x := range s.keyConstraints(t) {
			for i, c := range x.ordinals {
				if access.SeesColumn(t, c) {
					r.row().setConstraint(t, x.Name).setColumn(t, c).set("ordinal_position", i+1)
				}
			}
		}
		for _, k := range s.foreignKeysOf(t) {
			for i, c := range k.ChildOrdinals() {
				if access.SeesColumn(t, c) {
					r.row().setConstraint(t, k.Key.Name).setColumn(t, c).set("ordinal_position", i+1).
						set("position_in_unique_constraint", slices.Index(k.parentKey.ordinals, k.ParentOrdinals()[i])+1)
				}
			}
		}
	}
}

func fillConstraintColumnUsage(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, x := range s.keyConstraints(t) {
			for _, c := range x.ordinals {
				r.row().setColumn(t, c).setConstraint(t, x.Name)
			}
		}
		for _, check := range t.Checks {
			for _, c := range t.Ordinals(check.Columns) {
				r.row().setColumn(t, c).setConstraint(t, check.Name)
			}
		}
		for _, k := range s.foreignKeysOf(t) {
			for _, c := range k.ParentOrdinals() {
				r.row().setColumn(k.Parent, c).setConstraint(t, k.Key.Name)
			}
		}
	}
}

func fillConstraintTableUsage(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, x := range s.keyConstraints(t) {
			r.row().setTable(t).setConstraint(t, x.Name)
		}
		for _, k := range s.foreignKeysOf(t) {
			r.row().setTable(k.Parent).setConstraint(t, k.Key.Name)
		}
	}
}

// The following methods set the groups of columns that recur in information_schema.

func (r *rows) setTable(t *catalog.Table) *rows {
	return r.set("table_schema", t.Schema).set("table_name", t.Name)
}

func (r *rows) setColumn(t *catalog.Table, ordinal int) *rows {
	return r.setTable(t).set("column_name", t.Columns[ordinal].Name)
}

func (r *rows) setConstraint(t *catalog.Table, name string) *rows {
	return r.set("constraint_schema", t.Schema).set("constraint_name", name)
}

func (r *rows) setUDT(t sqlType) *rows {
	return r.set("udt_schema", cmp.Or(t.schema, ImplicitSchema)).set("udt_name", t.udt)
}

func (r *rows) setGrant(g privilege.Grant) *rows {
	return r.set("grantor", privilege.Shown(g.Grantor)).set("grantee", granteeName(g.Grantee))
}
