package tabledef

import (
	"strconv"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/schema/tableoption"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// parseOption stores the value that def gives an option in t.
func (b *Binder) parseOption(o *tableoption.Option, def *pgquery.DefElem, t *catalog.Table) error {
	if err := o.Parse(optionInput{b, def}, t); err != nil {
		return b.WithLocation(err, def.Location)
	}
	return b.requireOptionGate(o, def)
}

// requireOptionGate refuses a statement that names an option while its gate is closed. That includes RESET and the
// default value, because a replica of the last release does not know the action.
func (b *Binder) requireOptionGate(o *tableoption.Option, def *pgquery.DefElem) error {
	if o.Gate == 0 {
		return nil
	}
	return syntax.RequireGate(b.Reporter, o.Gate, def.Location, "option "+def.Defname)
}

// optionInput implements tableoption.Input for one entry of a list of options.
type optionInput struct {
	b   *Binder
	def *pgquery.DefElem
}

func (in optionInput) Text() (string, error) { return in.b.optionText(in.def) }

func (in optionInput) Bool() (bool, error) { return in.b.BoolOption(in.def) }

func (in optionInput) Int(low, high int) (int, error) { return in.b.IntOption(in.def, low, high) }

func (in optionInput) Duration() (time.Duration, error) {
	text, err := in.Text()
	if err != nil {
		return 0, err
	}
	d, err := ParseRetention(text)
	if err != nil {
		return 0, in.Invalid(text, err)
	}
	return d, nil
}

func (in optionInput) Is(word string) bool {
	return strings.EqualFold(in.def.GetArg().GetString_().GetSval(), word)
}

func (in optionInput) Invalid(text string, why error) error { return in.b.badOption(in.def, text, why) }

func (in optionInput) RequireGate(gate compat.Gate, feature string) error {
	return syntax.RequireGate(in.b.Reporter, gate, in.def.Location, feature)
}

// optionText returns the value of an option that is a string, a name or a number.
func (b *Binder) optionText(def *pgquery.DefElem) (string, error) {
	switch v := def.GetArg().GetNode().(type) {
	case *pgquery.Node_String_:
		return v.String_.Sval, nil
	case *pgquery.Node_Integer:
		return strconv.Itoa(int(v.Integer.Ival)), nil
	case *pgquery.Node_TypeName: // The grammar takes a bare name as a type.
		if names := syntax.Strings(v.TypeName.Names); len(names) == 1 || names[0] == "pg_catalog" {
			return names[len(names)-1], nil
		}
	}
	return "", b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s takes a string", def.Defname)
}

func (b *Binder) badOption(def *pgquery.DefElem, text string, why error) error {
	return b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s cannot be %q: %v", def.Defname, text, why)
}
