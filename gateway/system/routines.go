package system

import (
	"fmt"
	"slices"
	"strings"

	"skein/catalog"
	"skein/exec"
	"skein/internal/privilege"
	"skein/sql/bind"
)

// PostgreSQL's identifiers of languages.
const (
	internalLanguageOID = 12
	sqlLanguageOID      = 14
)

// routineTables are the system tables about functions.
var routineTables = []table{
	defineIn(ImplicitSchema, "pg_proc", fillProc, slices.Concat(numbers("oid"), texts("proname"), numbers("pronamespace proowner"), texts("prokind proargnames prosrc"),
		numbers("prolang"), flags("prosecdef proisstrict proretset"), texts("provolatile"), numbers("pronargs pronargdefaults prorettype"), texts("proargtypes proacl"))...),
	defineIn(ImplicitSchema, "pg_language", fillLanguages, number("oid"), text("lanname")),
	defineIn(informationSchema, "routines", fillRoutines, texts(`specific_catalog specific_schema specific_name routine_catalog routine_schema
		routine_name routine_type data_type routine_definition type_udt_name routine_body external_language is_deterministic is_null_call security_type`)...),
	defineIn(informationSchema, "parameters", fillParameters, slices.Concat(texts("specific_catalog specific_schema specific_name"), numbers("ordinal_position"),
		texts("parameter_mode parameter_name data_type udt_name parameter_default"))...),
	defineIn(informationSchema, "routine_privileges", fillRoutinePrivileges, texts(`grantor grantee specific_catalog specific_schema specific_name
		routine_catalog routine_schema routine_name privilege_type is_grantable`)...),
}

// FunctionOID returns the identifier of a user-defined function in pg_proc.
func FunctionOID(o *catalog.Object) int64 { return firstOID + int64(o.ID) }

// FunctionTexts lists the results of pg_get_functiondef, or of a function like it.
func FunctionTexts(s State, describer string) (list []bind.ObjectText) {
	for _, o := range s.functions() {
		text := s.functionText(o)
		list = append(list, bind.ObjectText{OID: FunctionOID(o), Text: map[string]string{
			"pg_get_functiondef": text.Create, "pg_get_function_result": text.Result,
			"pg_get_function_arguments": text.Arguments, "pg_get_function_identity_arguments": text.IdentityArguments,
		}[describer]})
	}
	return list
}

func (s *State) functions() []*catalog.Object {
	return slices.DeleteFunc(slices.Clone(s.Meta.Objects), func(o *catalog.Object) bool { return o.Function == nil })
}

// usableFunctions are those that the role owns or may call.
func (s *State) usableFunctions() []*catalog.Object {
	access := s.Meta.AccessOf(s.Role)
	return slices.DeleteFunc(s.functions(), func(o *catalog.Object) bool { return !access.Owns(o.ACL) && access.Held(o.Kind(), o.ACL) == 0 })
}

func (s *State) functionText(o *catalog.Object) bind.FunctionText {
	return bind.FormatFunction(o, s.Meta.Relation, s.Meta.Object)
}

func specificName(o *catalog.Object) string { return fmt.Sprintf("%s_%d", o.Name, FunctionOID(o)) }

func resultType(f *catalog.Function) sqlType {
	if len(f.Results) > 1 {
		return recordType
	}
	return typeOf(&f.Results[0])
}

// parameters returns the inputs, and then the results that have names.
func parameters(f *catalog.Function) []catalog.Column {
	if f.Results[0].Name == "" {
		return f.Params
	}
	return slices.Concat(f.Params, f.Results)
}

func fillLanguages(_ *State, r *rows) {
	r.add(internalLanguageOID, "internal")
	r.add(sqlLanguageOID, "sql")
}

func fillProc(s *State, r *rows) {
	for _, d := range exec.FunctionDocs() {
		r.add(hashOID(d.Name), d.Name, catalogOID, ownerOID, "f", nil, nil, internalLanguageOID, false)
	}
	for _, o := range s.functions() {
		f, defaults := o.Function, 0
		var names, types []string
		for i, p := range parameters(f) {
			if catalog.QuoteIdent(p.Name) != p.Name || p.Name == "" {
				p.Name = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(p.Name) + `"`
			}
			if names = append(names, p.Name); i < len(f.Params) {
				types = append(types, fmt.Sprint(typeOf(&p).oid))
			}
			if p.Default != "" {
				defaults++
			}
		}
		var argNames any
		if slices.ContainsFunc(names, func(name string) bool { return name != `""` }) {
			argNames = "{" + strings.Join(names, ",") + "}"
		}
		r.add(FunctionOID(o), o.Name, schemaOID(o.Schema), roleOID(ownerName(o.ACL)), "f", argNames, s.functionText(o).Body, sqlLanguageOID,
			false, f.Strict, f.Set, fmt.Sprintf("%.1s", f.Volatility), len(f.Params), defaults, resultType(f).oid, strings.Join(types, " "), o.ACL.Text(o.Kind()))
	}
}

func fillRoutines(s *State, r *rows) {
	for _, o := range s.usableFunctions() {
		f := o.Function
		r.add(Catalog, o.Schema, specificName(o), Catalog, o.Schema, o.Name, "FUNCTION", resultType(f).name, s.functionText(o).Body,
			resultType(f).udt, "SQL", "SQL", yesNo(f.Volatility == "immutable"), yesNo(f.Strict), "INVOKER")
	}
}

func fillParameters(s *State, r *rows) {
	for _, o := range s.usableFunctions() {
		for i, p := range parameters(o.Function) {
			mode := "IN"
			if i >= len(o.Function.Params) {
				mode = "OUT"
			}
			r.add(Catalog, o.Schema, specificName(o), i+1, mode, orNull(p.Name), typeOf(&p).name, typeOf(&p).udt, orNull(p.Default))
		}
	}
}

func fillRoutinePrivileges(s *State, r *rows) {
	access := s.Meta.AccessOf(s.Role)
	for _, o := range s.functions() {
		for _, g := range o.ACL.Entries(o.Kind()) {
			if access.Is(g.Grantor) || access.Is(g.Grantee) {
				r.add(privilege.Shown(g.Grantor), granteeName(g.Grantee), Catalog, o.Schema, specificName(o), Catalog, o.Schema, o.Name,
					g.Privileges.String(), yesNo(g.Options != 0 || g.Grantee == o.ACL.OwnerName()))
			}
		}
	}
}
