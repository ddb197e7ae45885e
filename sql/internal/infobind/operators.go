package infobind

import (
	"context"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/types/pgtypes"
	"skein/planner"
	"skein/sql/internal/bindenv"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// operatorList has PostgreSQL's identifiers of the operators on the types that Skein has. Each name is followed by its
// overloads, as OID:LEFT:RIGHT. A name has its schema if PostgreSQL overloads it, as regoper prints it then.
//
//go:embed operators.txt
var operatorList string

// noOperand is the left type of a prefix operator.
const noOperand = "none"

// operator is a value of the types regoper and regoperator.
type operator struct {
	oid         int64
	name        string
	overloaded  bool
	left, right string // names in pg_type
}

var operators = sync.OnceValue(func() (list []operator) {
	var o operator
	for word := range strings.FieldsSeq(operatorList) {
		parts := strings.Split(word, ":")
		if len(parts) == 1 {
			o.name, o.overloaded = strings.CutPrefix(word, "pg_catalog.")
			continue
		}
		o.oid, _ = strconv.ParseInt(parts[0], 10, 64) // A test checks the list.
		o.left, o.right = parts[1], parts[2]
		list = append(list, o)
	}
	return list
})

// IsBuiltInOperator reports whether PostgreSQL has an operator on two types of pg_type. left is "none" for a prefix operator.
func IsBuiltInOperator(name, left, right string) bool {
	return slices.ContainsFunc(operators(), func(o operator) bool { return o.name == name && o.left == left && o.right == right })
}

func isOperatorType(dt arrow.DataType) bool {
	return dt == pgtypes.RegOper || dt == pgtypes.RegOperator
}

// text prints the operator as a regoper or a regoperator.
func (o operator) text(dt arrow.DataType) string {
	switch {
	case dt == pgtypes.RegOperator:
		return o.name + "(" + operandName(o.left) + "," + operandName(o.right) + ")"
	case o.overloaded:
		return "pg_catalog." + o.name
	}
	return o.name
}

func operandName(typeName string) string {
	if typeName == noOperand {
		return "NONE"
	}
	if item, isArray := strings.CutPrefix(typeName, "_"); isArray {
		return operandName(item) + "[]"
	}
	t, _ := pgtypes.Named(typeName)
	return t.SQLName
}

// operatorText is NameOf for an operator.
func operatorText(b *Binder, reference planner.Expr, location int32) (planner.Expr, error) {
	dt := reference.Type()
	names := listing{subject: "operators as " + strconv.Itoa(int(pgtypes.OIDOf(dt))), list: func(context.Context, *bindenv.Env) (objectfn.Directory, error) {
		d := objectfn.Directory{KeepsOIDs: true}
		for _, o := range operators() {
			d.Objects = append(d.Objects, objectfn.Object{OID: o.oid, Value: o.text(dt)})
		}
		return d, nil
	}}
	return b.lookUp(&planner.Cast{Arg: reference, DataType: catalog.Text}, names, location)
}

// operatorNamed is Named for an operator. Unless it is required, an unknown or ambiguous name gives NULL.
func operatorNamed(b *Binder, text planner.Expr, dt arrow.DataType, required bool, location int32) (planner.Expr, error) {
	constant, ok := text.(*planner.Literal)
	if !ok {
		return nil, b.Unsupported(location, "looking up an operator by a computed name").WithHint("Write the name as a constant, or cast an oid.")
	}
	out := &planner.Literal{DataType: dt}
	name, given := constant.Value.(string)
	if oid, err := strconv.ParseUint(name, 10, 32); err == nil && required {
		out.Value = int64(oid)
	} else if given {
		o, missing := findOperator(name, dt == pgtypes.RegOperator)
		if missing == nil {
			out.Value = o.oid
		} else if required || missing.Code == sqlstate.InvalidText {
			return nil, b.WithLocation(missing, location)
		}
	}
	return b.At(out, location), nil
}

// operatorCall binds to_regoper and to_regoperator.
func operatorCall(b *Binder, name string, f *pgquery.FuncCall) (planner.Expr, error) {
	if err := b.plainCall(name, f, 1); err != nil {
		return nil, err
	}
	args, err := b.operands.Exprs(f.Args)
	if err != nil {
		return nil, err
	}
	text, err := b.types.Convert(args[0], catalog.Text)
	if err != nil {
		return nil, err
	}
	return operatorNamed(b, text, pgtypes.Alias(strings.TrimPrefix(name, "to_")), false, f.Location)
}

// findOperator looks up a name such as ||/, or a signature such as =(integer,bigint).
func findOperator(text string, isSignature bool) (operator, *sqlstate.Error) {
	name, left, right := text, "", ""
	if isSignature {
		var operands string
		name, operands, _ = strings.Cut(text, "(")
		operands, closed := strings.CutSuffix(strings.TrimSpace(operands), ")")
		left, right, _ = strings.Cut(operands, ",")
		if left, right = operandType(left), operandType(right); !closed || left == "" || right == "" {
			return operator{}, sqlstate.New(sqlstate.InvalidText, "%.200q is not the signature of an operator", text).
				WithHint("Write it as in =(integer,bigint), or as in -(NONE,integer).")
		}
	}
	name = strings.TrimPrefix(strings.TrimSpace(name), "pg_catalog.")
	at := slices.IndexFunc(operators(), func(o operator) bool { return o.name == name && (!isSignature || o.left == left && o.right == right) })
	switch {
	case at < 0:
		return operator{}, sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %.200s", text)
	case !isSignature && operators()[at].overloaded:
		return operator{}, sqlstate.New(sqlstate.AmbiguousFunction, "more than one operator named %s", name).
			WithHint("Add the types of the operands, and use regoperator.")
	}
	return operators()[at], nil
}

// operandType returns the name in pg_type of a type that SQL spells, or "" if the text is no type.
func operandType(text string) string {
	if strings.EqualFold(strings.TrimSpace(text), noOperand) {
		return noOperand
	}
	statements, err := parse.Parse("SELECT NULL::" + text)
	if err != nil || len(statements) != 1 {
		return ""
	}
	casts := parse.FindAll[*pgquery.TypeCast](statements[0].Tree)
	if len(casts) != 1 {
		return ""
	}
	name := strings.TrimPrefix(strings.Join(syntax.Strings(casts[0].TypeName.Names), "."), "pg_catalog.")
	if len(casts[0].TypeName.ArrayBounds) > 0 {
		return "_" + name
	}
	return name
}
