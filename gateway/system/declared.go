package system

import (
	"strings"

	"skein/catalog"
	"skein/internal/types/pgtypes"
	"skein/sql/bind"
)

// characterType returns the type of a text column, if it is CHAR or VARCHAR. A Flight session sees VARCHAR only if the
// column has a maximum length.
func (s *State) characterType(c *catalog.Column) (sqlType, bool) {
	switch kind := c.TextKind(); {
	case s.PostgreSQL && kind == catalog.Char:
		t, _ := pgtypes.Named("bpchar")
		return builtInType(t), true
	case s.PostgreSQL && kind == catalog.Varchar, c.MaxLength > 0:
		return varcharType, true
	}
	return sqlType{}, false
}

// setStandardDeclaration completes the row of a column in information_schema.columns with its Declared.
func setStandardDeclaration(r *rows, c *catalog.Column, kind sqlType) {
	d := c.Declared
	if d.Collation != "" {
		r.set("collation_catalog", Catalog).set("collation_schema", ImplicitSchema).set("collation_name", d.Collation)
	}
	switch {
	case kind.timed && d.Precise:
		r.set("datetime_precision", d.Digits)
	case kind.udt == "interval":
		r.set("datetime_precision", 6)
	}
	if d.Fields != "" {
		r.set("interval_type", strings.ToUpper(bind.IntervalSuffix(d)))
	}
}
