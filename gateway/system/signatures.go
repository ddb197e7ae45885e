package system

import (
	"cmp"
	"slices"
	"strings"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/exec/scalar/objectfn"
	"skein/internal/types/pgtypes"
)

// Signatures lists the functions as regprocedure prints and reads them. path has the schemas in lookup order.
func Signatures(s State, path []string) (objectfn.Directory, error) {
	d, err := Directory(s, objectfn.Function, path)
	// Clients recognize the array types by this one.
	list := []objectfn.Object{builtInSignature(typeRoutines()["array_in"], "array_in", signatureType("cstring"), signatureType("oid"), signatureType("int4"))}
	for i, f := range builtInFunctions() {
		if oid := firstBuiltInFunction + int64(i); asksForFunction(s.asked, oid, f.Name) {
			list = append(list, builtInSignature(oid, f.Name, f.params...))
		}
	}
	path = slices.DeleteFunc(slices.Clone(path), func(schema string) bool { return slices.Contains(d.Denied, schema) })
	own := slices.DeleteFunc(s.functions(), func(o *catalog.Object) bool { return !asksForFunction(s.asked, s.FunctionOID(o), o.Name) })
	slices.SortStableFunc(own, func(a, b *catalog.Object) int { return slices.Index(path, a.Schema) - slices.Index(path, b.Schema) })
	for _, o := range own {
		list = append(list, userSignature(&s, o, path))
	}
	d.Class, d.Objects = objectfn.Signature, append(list, d.Objects...) // The first entry of a name or an identifier counts.
	return d, err
}

func asksForFunction(keys *objectfn.Keys, oid int64, name string) bool {
	return keys == nil || slices.Contains(keys.OIDs, oid) ||
		slices.ContainsFunc(keys.Names, func(parts []string) bool { return strings.HasPrefix(parts[len(parts)-1], name) })
}

func builtInSignature(oid int64, function string, params ...int64) objectfn.Object {
	printed, types := make([]string, len(params)), make([][]string, len(params))
	for i, param := range params {
		t, array, _ := pgtypes.Find(uint32(param))
		if array {
			t.Name = "_" + t.Name
		}
		printed[i], types[i] = standardTypeName(param), []string{t.Name}
	}
	name := objectfn.SignatureName(function, types)
	return objectfn.Object{OID: oid, Names: [][]string{{ImplicitSchema, name}, {name}}, Value: sqllex.QuoteIfNeeded(function) + "(" + strings.Join(printed, ",") + ")"}
}

// userSignature gives a function two spellings of its parameters: with the schemas of all users' types, and with only
// those that the path lacks.
func userSignature(s *State, o *catalog.Object, path []string) objectfn.Object {
	var printed []string
	var long, short [][]string
	for i, p := range o.Function.Params {
		t := signatureColumn(s, &p)
		printed = append(printed, cmp.Or(p.PseudoType, standardTypeName(t.oid), catalog.TypeName(p.Type)))
		if p.Domain != nil {
			printed[i] = catalog.EnumName{Type: p.Domain, Visible: slices.Contains(path, t.schema)}.String()
		}
		if long, short = append(long, []string{t.udt}), append(short, []string{t.udt}); t.schema != "" {
			long[i] = []string{t.schema, t.udt}
			if !slices.Contains(path, t.schema) {
				short[i] = long[i]
			}
		}
	}
	entry := objectfn.Object{OID: s.FunctionOID(o), Value: o.QualifiedName()}
	for _, types := range [][][]string{long, short} {
		name := objectfn.SignatureName(o.Name, types)
		entry.Names = append(entry.Names, []string{o.Schema, name})
		if slices.Contains(path, o.Schema) {
			entry.Names, entry.Value = append(entry.Names, []string{name}), sqllex.QuoteIfNeeded(o.Name)
		}
	}
	entry.Value += "(" + strings.Join(printed, ",") + ")"
	return entry
}
