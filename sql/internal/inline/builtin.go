package inline

import (
	_ "embed"
	"slices"
	"strings"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/internal/types/coltype"
	"skein/planner"
	"skein/sql/internal/sqltype"
)

// signatureText has a line for each name that PostgreSQL shares with Skein, with the parameter types of PostgreSQL's
// overloads. The type any stands for all polymorphic ones, and "..." repeats a parameter.
//
//go:embed signatures.txt
var signatureText string

var signatureTypes = map[string]arrow.DataType{
	"bool": catalog.Boolean, "int2": catalog.SmallInt, "int4": catalog.Integer, "int8": catalog.BigInt, "float4": catalog.Real,
	"float8": catalog.Double, "numeric": Unmodified(catalog.Decimal(1, 0)), "text": catalog.Text, "bytea": catalog.Bytea,
	"date": catalog.Date, "time": catalog.Time, "timetz": coltype.TimeTZ, "timestamp": catalog.Timestamp, "timestamptz": catalog.TimestampTZ,
	"interval": catalog.Interval, "uuid": catalog.UUID, "json": catalog.JSON, "jsonb": catalog.JSONB, "_text": coltype.ArrayOf(catalog.Text, 1),
}

var signatures = sync.OnceValue(func() map[string][]string {
	byName := map[string][]string{}
	for line := range strings.Lines(signatureText) {
		words := strings.Fields(line)
		byName[words[0]] = words[1:]
	}
	return byName
})

// BeatsBuiltIn reports whether PostgreSQL would prefer the function of a call to its built-in functions of that name.
// The call has only positional arguments. first says that the function's schema precedes pg_catalog, and so wins a tie.
func (c Call) BeatsBuiltIn(first bool) bool {
	overloads, known := signatures()[c.Name]
	args, own := slices.DeleteFunc(slices.Clone(c.Args), func(a planner.Expr) bool { return a == nil }), c.score()
	return known && !slices.ContainsFunc(overloads, func(signature string) bool {
		builtIn, fits := builtInCall(signature, args)
		if !fits {
			return false
		}
		order := slices.Compare(builtIn.score(), own)
		return order > 0 || order == 0 && !first
	})
}

// builtInCall returns the call of an overload, without the arguments of its polymorphic parameters.
func builtInCall(signature string, args []planner.Expr) (_ Call, fits bool) {
	list, variadic := strings.CutSuffix(strings.Trim(signature, "()"), "...")
	params := strings.FieldsFunc(list, func(r rune) bool { return r == ',' })
	if len(args) < len(params) || len(args) > len(params) && !variadic {
		return Call{}, false
	}
	call := Call{Object: &catalog.Object{Function: &catalog.Function{}}}
	for i, a := range args {
		dt, typed := signatureTypes[params[min(i, len(params)-1)]]
		if !typed {
			continue
		}
		if !sqltype.Implicit(Unmodified(a.Type()), dt) {
			return Call{}, false
		}
		call.Args, call.Function.Params = append(call.Args, a), append(call.Function.Params, catalog.Column{Type: dt})
	}
	return call, true
}
