package bind

import (
	"slices"
	"strconv"
	"strings"
	"time"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
)

func init() {
	register((*binder).setInDialect)
}

// Set changes settings of the session.
type Set struct {
	// Name is the setting, in lower case; "" is all of them, with Reset.
	Name string
	// Values are the constants given, as text: one unless the setting is a list.
	Values []string
	// Reset restores the value that the session began with.
	Reset bool
	// Local changes last until the transaction ends.
	Local bool
	// Next is another change that the statement makes, or nil.
	Next *Set
}

func (s *Set) substitute(*substitution) (Statement, error) { return s, nil }

// set binds SET and RESET. The executor validates the names and values of settings.
func (b *sessionBinder) set(stmt *pgquery.VariableSetStmt) (Statement, error) {
	if err := b.OnlyFields(stmt, "kind", "name", "args", "is_local"); err != nil {
		return nil, err
	}
	if stmt.Kind == pgquery.VariableSetKind_VAR_SET_MULTI && stmt.Name == "TRANSACTION" {
		return transactionModes(&Transaction{Action: SetTransaction}, stmt.Args), nil
	}
	if stmt.Kind == pgquery.VariableSetKind_VAR_SET_MULTI && stmt.Name == "SESSION CHARACTERISTICS" {
		return b.sessionCharacteristics(stmt)
	}
	name := strings.ToLower(stmt.Name)
	switch stmt.Kind {
	case pgquery.VariableSetKind_VAR_RESET_ALL:
		return &Set{Reset: true}, nil
	case pgquery.VariableSetKind_VAR_RESET, pgquery.VariableSetKind_VAR_SET_DEFAULT:
		return &Set{Name: name, Reset: true, Local: stmt.IsLocal}, nil
	case pgquery.VariableSetKind_VAR_SET_VALUE:
	default:
		return nil, b.Unsupported(-1, "SET %s", strings.ToUpper(name))
	}
	out := &Set{Name: name, Local: stmt.IsLocal}
	for _, n := range stmt.Args {
		value, ok := settingText(n.GetAConst())
		if !ok && name == "timezone" {
			value, ok = offsetHours(n.GetTypeCast().GetArg().GetAConst().GetSval().GetSval())
		}
		if !ok {
			return nil, b.Unsupported(syntax.Location(n), "this form of a value in SET %s", stmt.Name).WithHint("Write it as a string.")
		}
		out.Values = append(out.Values, value)
	}
	return out, nil
}

// sessionCharacteristics binds SET SESSION CHARACTERISTICS as changes of the defaults of transactions.
func (b *sessionBinder) sessionCharacteristics(stmt *pgquery.VariableSetStmt) (first *Set, _ error) {
	for _, n := range slices.Backward(stmt.Args) {
		mode := n.GetDefElem()
		value, _ := settingText(mode.Arg.GetAConst())
		first = &Set{Name: "default_" + mode.Defname, Values: []string{value}, Local: stmt.IsLocal, Next: first}
	}
	return first, nil
}

// offsetHours converts the text in SET TIME ZONE INTERVAL '+02:00' HOUR TO MINUTE to a number of hours.
func offsetHours(text string) (string, bool) {
	hours, minutes, ok := strings.Cut(strings.TrimSpace(text), ":")
	offset, err := time.ParseDuration(hours + "h" + minutes + "m")
	return strconv.FormatFloat(offset.Hours(), 'f', -1, 64), ok && err == nil && len(minutes) == 2
}

// settingText is a constant of SET as text.
func settingText(c *pgquery.A_Const) (string, bool) {
	switch v := c.GetVal().(type) {
	case *pgquery.A_Const_Sval:
		return v.Sval.Sval, true
	case *pgquery.A_Const_Ival:
		return strconv.Itoa(int(v.Ival.Ival)), true
	case *pgquery.A_Const_Fval:
		return v.Fval.Fval, true
	case *pgquery.A_Const_Boolval:
		return strconv.FormatBool(v.Boolval.Boolval), true
	}
	return "", false
}
