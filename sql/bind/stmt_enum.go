package bind

import (
	"cmp"
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	registerDDL((*ddlBinder).createEnum)
	registerDDL((*ddlBinder).alterEnum)
}

// Every plan and descriptor that has an enum type carries all its labels.
const maxLabels, maxLabelBytes = 1024, 63

func (b *ddlBinder) createEnum(stmt *pgquery.CreateEnumStmt) (*DefineObject, error) {
	o, err := b.newObject(syntax.Strings(stmt.TypeName))
	o.Enum = &catalog.Enum{Values: coltype.EnumValues(syntax.Strings(stmt.Vals))}
	return &DefineObject{Object: o}, cmp.Or(err, checkType(&o))
}

// alterEnum binds ADD VALUE and RENAME VALUE.
func (b *ddlBinder) alterEnum(stmt *pgquery.AlterEnumStmt) (*DefineObject, error) {
	old, err := b.typeNamed(syntax.Strings(stmt.TypeName))
	if err != nil {
		return nil, err
	}
	if old.Enum == nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is not an enum", old)
	}
	o, values := *old, old.Enum.Values
	find := func(label string) int {
		return slices.IndexFunc(values, func(v coltype.EnumValue) bool { return v.Label == label })
	}
	named := cmp.Or(stmt.OldVal, stmt.NewValNeighbor)
	switch at, word := find(named), b.wordAfterString(); {
	case stmt.SkipIfNewValExists && find(stmt.NewVal) >= 0:
	case word == "":
		values = coltype.InsertEnumValue(values, len(values), stmt.NewVal)
	case at < 0:
		return nil, sqlstate.New(sqlstate.InvalidParameter, "%q is not a label of %s", named, old)
	case word == "to":
		values = slices.Clone(values)
		values[at].Label = stmt.NewVal
	case word == "after":
		values = coltype.InsertEnumValue(values, at+1, stmt.NewVal)
	default:
		values = coltype.InsertEnumValue(values, at, stmt.NewVal)
	}
	o.Enum = &catalog.Enum{Values: values}
	return &DefineObject{Object: o}, checkType(&o)
}

// wordAfterString distinguishes the forms of ALTER TYPE. The syntax tree has "" both for an empty label and for a
// missing one.
func (b *ddlBinder) wordAfterString() (word string) {
	stmt := b.Statement()
	lexer, last := sqllex.New(stmt.Text[stmt.Start:stmt.End]), sqllex.EOF
	for t := lexer.Next(); t.Kind != sqllex.EOF; last, t = t.Kind, lexer.Next() {
		if last == sqllex.String && t.Kind == sqllex.Word && !strings.EqualFold(t.Text, "uescape") {
			word = strings.ToLower(t.Text)
		}
	}
	return word
}

// checkType checks the name and the labels of an object, if it is a type.
func checkType(o *catalog.Object) error {
	switch {
	case o.Function != nil:
		return nil
	case sqltype.IsBuiltIn(o.Name):
		return sqlstate.New(sqlstate.DuplicateObject, "type %q is built in", o.Name).WithHint("Choose another name.")
	case o.Enum == nil:
		return nil
	case len(o.Enum.Values) > maxLabels:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "%s would have %d labels, the limit is %d", o, len(o.Enum.Values), maxLabels).
			WithHint("Use a text column with a foreign key.")
	}
	seen := map[string]bool{}
	for _, v := range o.Enum.Values {
		switch {
		case len(v.Label) > maxLabelBytes:
			return sqlstate.New(sqlstate.InvalidName, "enum label %.100q has %d bytes, the limit is %d", v.Label, len(v.Label), maxLabelBytes)
		case seen[v.Label]:
			return sqlstate.New(sqlstate.DuplicateObject, "%s already has the label %q", o, v.Label)
		}
		seen[v.Label] = true
	}
	return nil
}
