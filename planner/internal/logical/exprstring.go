package logical

import (
	"encoding/hex"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/decimal128"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/calendar"
	"skein/internal/types/coltype"
	"skein/internal/types/numeric"
)

// Binding strengths of SQL operators, weakest first.
const (
	precOr = iota + 1
	precAnd
	precNot
	precIs
	precCompare
	precLike
	precOther
	precAdd
	precMultiply
	precPower
	precSign
	precAtom
)

// infix returns the strength of a binary operator.
func infix(op string) (int, bool) {
	switch op {
	case "or":
		return precOr, true
	case "and":
		return precAnd, true
	case "is distinct from", "is not distinct from":
		return precIs, true
	case "=", "<>", "!=", "<", "<=", ">", ">=":
		return precCompare, true
	case "like", "not like", "ilike", "not ilike", "similar to", "not similar to":
		return precLike, true
	case "||", "~", "~*", "!~", "!~*", "&", "|", "#", "<<", ">>", "<<=", ">>=", "@>", "<@", "&&":
		return precOther, true
	case "+", "-":
		return precAdd, true
	case "*", "/", "%":
		return precMultiply, true
	case "^":
		return precPower, true
	}
	return 0, false
}

// String prints the column's name, or its ordinal when it has none.
func (e *Column) String() string {
	if e.Name == "" {
		return "#" + strconv.Itoa(e.Index)
	}
	return catalog.QuoteIdent(e.Name)
}

// String prints the call as an operator or as name(arguments).
func (e *Call) String() string {
	switch len(e.Args) {
	case 2:
		if _, ok := infix(e.Func); ok {
			return e.infixString()
		}
	case 1:
		switch {
		case strings.HasPrefix(e.Func, "is "):
			return operand(e.Args[0], precIs+1) + " " + e.Func
		case e.Func == SubqueryBoundFunc:
			return e.Func + "(" + strings.Join(columnNames(e), ", ") + ")"
		case e.Func == "not":
			return "not " + operand(e.Args[0], precNot)
		case e.Func == "-" || e.Func == "+" || e.Func == "~":
			return e.Func + operand(e.Args[0], precSign+1)
		}
	default:
		if e.Func == "and" || e.Func == "or" {
			return e.infixString()
		}
	}
	args := make([]string, len(e.Args))
	for i, a := range e.Args {
		args[i] = a.String()
	}
	return e.Func + "(" + strings.Join(args, ", ") + ")"
}

// infixString prints operands around the operator. AND and OR associate, so
// neither side needs parentheses at equal strength; arithmetic is left
// associative; comparisons do not chain.
func (e *Call) infixString() string {
	prec, _ := infix(e.Func)
	left, right := prec, prec+1
	switch prec {
	case precOr, precAnd:
		right = prec
	case precIs, precCompare, precLike:
		left = prec + 1
	}
	parts := make([]string, len(e.Args))
	for i, a := range e.Args {
		strength := right
		if i == 0 {
			strength = left
		}
		parts[i] = operand(a, strength)
	}
	return strings.Join(parts, " "+e.Func+" ")
}

// operand prints e, in parentheses when it binds weaker than least.
func operand(e Expr, least int) string {
	if strength(e) < least {
		return "(" + e.String() + ")"
	}
	return e.String()
}

func strength(e Expr) int {
	switch e := e.(type) {
	case *Call:
		prec, ok := infix(e.Func)
		switch {
		case ok && (len(e.Args) == 2 || (prec <= precAnd && len(e.Args) > 2)):
			return prec
		case len(e.Args) != 1:
		case strings.HasPrefix(e.Func, "is "):
			return precIs
		case e.Func == "not":
			return precNot
		case e.Func == "-" || e.Func == "+" || e.Func == "~":
			return precSign
		}
	case *InList:
		return precLike
	case *Literal:
		if strings.HasPrefix(e.String(), "-") {
			return precSign
		}
	}
	return precAtom
}

// String prints the cast in its functional spelling.
func (e *Cast) String() string {
	return "cast(" + e.Arg.String() + " as " + catalog.TypeName(e.DataType) + ")"
}

// String prints the searched CASE.
func (e *Case) String() string {
	var b strings.Builder
	b.WriteString("case")
	for _, w := range e.Whens {
		fmt.Fprintf(&b, " when %s then %s", w.Cond, w.Then)
	}
	fmt.Fprintf(&b, " else %s end", e.Else)
	return b.String()
}

// String prints the membership test.
func (e *InList) String() string {
	items := make([]string, len(e.List))
	for i, l := range e.List {
		items[i] = l.String()
	}
	op := " in ("
	if e.Negate {
		op = " not in ("
	}
	return operand(e.Arg, precLike+1) + op + strings.Join(items, ", ") + ")"
}

// String prints the parameter's number.
func (e *Param) String() string { return "$" + strconv.Itoa(e.Ordinal) }

// String prints the constant as SQL.
func (e *Literal) String() string {
	switch v := e.Value.(type) {
	case nil:
		return "null"
	case bool:
		return strconv.FormatBool(v)
	case int64:
		return e.integerString(v)
	case float64:
		return strconv.FormatFloat(v, 'g', -1, 64)
	case decimal128.Num:
		if d, ok := e.DataType.(*arrow.Decimal128Type); ok {
			return v.ToString(d.Scale)
		}
		return v.BigInt().String()
	case string:
		if enum, ok := e.DataType.(*coltype.EnumType); ok {
			v = string(enum.AppendLabel(nil, []byte(v)))
		}
		return sqllex.QuoteString(v)
	case []byte:
		if coltype.IsNested(e.DataType) {
			return e.nestedString()
		}
		if coltype.IsNumeric(e.DataType) {
			return numericString(numeric.Decode(v))
		}
		if t, ok := e.DataType.(*coltype.PackedType); ok {
			return t.String() + " " + sqllex.QuoteString(string(t.AppendText(nil, v)))
		}
		if e.DataType.ID() == arrow.FIXED_SIZE_BINARY {
			return "uuid " + sqllex.QuoteString(uuidText(v))
		}
		return `'\x` + hex.EncodeToString(v) + "'"
	case arrow.MonthDayNanoInterval:
		if sign := calendar.IntervalSign(v); sign != 0 {
			return "interval " + sqllex.QuoteString(coltype.InfinityText(sign))
		}
		return fmt.Sprintf("interval '%d months %d days %s seconds'", v.Months, v.Days, secondsText(v.Nanoseconds))
	}
	return fmt.Sprint(e.Value)
}

func numericString(v numeric.Value) string {
	if !v.IsFinite() {
		return "numeric " + sqllex.QuoteString(v.String())
	}
	return v.String()
}

// integerString prints a value whose int64 means what the type says.
func (e *Literal) integerString(v int64) string {
	if coltype.InfinitySign(e.DataType, v) != 0 {
		return catalog.TypeName(e.DataType) + " " + sqllex.QuoteString(coltype.InfinityText(v))
	}
	switch t := e.DataType.(type) {
	case *arrow.Date32Type:
		return "date " + sqllex.QuoteString(datedText(time.Unix(v*86400, 0).UTC(), ""))
	case *arrow.Time64Type:
		if v == (24 * time.Hour).Microseconds() {
			return "time '24:00:00'"
		}
		return "time " + sqllex.QuoteString(time.UnixMicro(v).UTC().Format("15:04:05.999999"))
	case *arrow.TimestampType:
		at := arrow.Timestamp(v).ToTime(t.Unit).UTC()
		precision := " "
		if at.Nanosecond()%1000 != 0 {
			precision = "(9) " // The default would round to microseconds.
		}
		if t.TimeZone != "" {
			return "timestamptz" + precision + sqllex.QuoteString(datedText(at, " 15:04:05.999999999Z07:00"))
		}
		return "timestamp" + precision + sqllex.QuoteString(datedText(at, " 15:04:05.999999999"))
	}
	return strconv.FormatInt(v, 10)
}

// datedText prints a date as SQL reads it, followed by the time in the given layout.
func datedText(at time.Time, clock string) string {
	year, era := at.Year(), ""
	if year <= 0 {
		year, era = 1-year, " BC"
	}
	return fmt.Sprintf("%04d%s%s", year, at.Format("-01-02"+clock), era)
}

// secondsText prints nanoseconds as seconds. A double would round those of a long interval.
func secondsText(nanoseconds int64) string {
	text := big.NewRat(nanoseconds, 1e9).FloatString(9)
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

func uuidText(b []byte) string {
	h := hex.EncodeToString(b)
	if len(h) != 32 {
		return h
	}
	return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
}

// ConjunctString prints e as an operand of AND, with parentheses if it needs them.
func ConjunctString(e Expr) string { return operand(e, precAnd) }

// columnNames prints each column that e reads once.
func columnNames(e Expr) (names []string) {
	Walk(e, func(x Expr) {
		if c, ok := x.(*Column); ok && !slices.Contains(names, c.String()) {
			names = append(names, c.String())
		}
	})
	return names
}
