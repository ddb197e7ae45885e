package system

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"skein/internal/exec/scalar"
	"skein/internal/types/pgtypes"
	"skein/sql/bind"
)

// firstBuiltInFunction begins the identifiers of builtInFunctions.
const firstBuiltInFunction = 6000

// builtInFunction is one signature of a scalar function.
type builtInFunction struct {
	*scalar.Function
	params   []int64
	defaults int
	result   int64
	variadic bool
}

// builtInFunctions lists the scalar functions under each of their names.
var builtInFunctions = sync.OnceValue(func() (list []builtInFunction) {
	for _, name := range scalar.Names() {
		f := *scalar.Lookup(name)
		f.Name = name
		if f.Infix || f.Internal {
			continue
		}
		for _, o := range f.Overloads {
			one := builtInFunction{Function: &f, params: []int64{}, defaults: len(o.Defaults), result: signatureType(o.Result.Name), variadic: o.Variadic}
			if f.SetReturning {
				one.result = signatureType(strings.TrimSuffix(o.Result.Name, "[]"))
			}
			for _, p := range o.Params {
				one.params = append(one.params, signatureType(p.String()))
			}
			list = append(list, one)
		}
	}
	return list
})

// signatureType returns the identifier of a type in a signature. One that depends on the call is a pseudo-type.
func signatureType(name string) int64 {
	item, array := strings.CutSuffix(name, "[]")
	item = cmp.Or(map[string]string{"decimal": "numeric", "number": "numeric", "array": "anyarray", "enum": "anyenum", "struct": "record", "any": "anyelement"}[item], item)
	for _, t := range pgtypes.BuiltIn() {
		switch {
		case t.Name != item && t.SQLName != item:
		case !array:
			return int64(t.OID)
		case t.ArrayOID != 0:
			return int64(t.ArrayOID)
		}
	}
	if array {
		return signatureType("array")
	}
	return signatureType("any")
}

func fillBuiltInFunctions(r *rows) {
	add := func(oid int64, f builtInFunction) {
		if !r.wants(oid, "proname", f.Name) {
			return
		}
		volatility := "i"
		if f.Volatility == scalar.Stable {
			volatility = "s"
		} else if f.Volatility != scalar.Immutable {
			volatility = "v"
		}
		r.row().set("oid", oid).set("proname", f.Name).set("prosrc", f.Name).set("proisstrict", !f.NonStrict).set("provolatile", volatility).
			set("pronargs", len(f.params)).set("pronargdefaults", f.defaults).set("proargtypes", f.params).setResult(f.result, f.SetReturning)
		if f.variadic && len(f.params) > 0 {
			r.set("provariadic", f.params[len(f.params)-1])
		}
	}
	routines, internal := typeRoutines(), signatureType("internal")
	for _, name := range slices.Sorted(maps.Keys(routines)) {
		add(routines[name], builtInFunction{Function: &scalar.Function{Name: name}, params: []int64{internal}, result: internal})
	}
	for _, h := range methodHandlers {
		add(h.oid, builtInFunction{Function: &scalar.Function{Name: h.name}, params: []int64{internal}, result: signatureType(h.result)})
	}
	for i, f := range builtInFunctions() {
		add(firstBuiltInFunction+int64(i), f)
	}
}

// builtInFunctionTexts lists the results of pg_get_function_result, or of a function like it.
func builtInFunctionTexts(describer string) (list []bind.ObjectText) {
	if describer == "pg_get_functiondef" {
		return nil
	}
	for i, f := range builtInFunctions() {
		var names []string
		for _, oid := range f.params {
			names = append(names, standardTypeName(oid))
		}
		text := strings.Join(names, ", ")
		if describer == "pg_get_function_result" {
			if text = standardTypeName(f.result); f.SetReturning {
				text = "SETOF " + text
			}
		}
		list = append(list, bind.ObjectText{OID: firstBuiltInFunction + int64(i), Text: text})
	}
	return list
}
