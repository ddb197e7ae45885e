package system

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/sqllex"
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
	defineIn(informationSchema, "routine_privileges", fillRoutinePrivileges(true), texts(`grantor grantee specific_catalog specific_schema specific_name
		routine_catalog routine_schema routine_name privilege_type is_grantable`)...),
}

// FunctionTexts lists the results of pg_get_functiondef, or of a function like it.
func FunctionTexts(s State, describer string) (list []bind.ObjectText) {
	for _, o := range s.functions() {
		text := s.functionText(o)
		list = append(list, bind.ObjectText{OID: s.FunctionOID(o), Text: map[string]string{
			"pg_get_functiondef": text.Create, "pg_get_function_result": text.Result,
			"pg_get_function_arguments": text.Arguments, "pg_get_function_identity_arguments": text.IdentityArguments,
		}[describer]})
	}
	if s.PostgreSQL {
		list = append(list, builtInFunctionTexts(describer)...)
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
	if s.PostgreSQL {
		return postgresText(s).Function(o)
	}
	return bind.FormatFunction(o, s.Meta.Relation, s.Meta.Object)
}

func (s *State) specificName(o *catalog.Object) string {
	return fmt.Sprintf("%s_%d", o.Name, s.FunctionOID(o))
}

func (s *State) resultType(f *catalog.Function) sqlType {
	if len(f.Results) > 1 {
		return recordType
	}
	return s.typeOf(&f.Results[0])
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
	r.set("lanpltrusted", false)
	r.add(sqlLanguageOID, "sql")
	r.set("lanpltrusted", true)
}

func fillProc(s *State, r *rows) {
	if s.PostgreSQL {
		fillBuiltInFunctions(r)
	} else {
		for _, d := range exec.FunctionDocs() {
			r.add(hashOID(d.Name), d.Name, catalogOID, ownerOID, "f", nil, nil, internalLanguageOID, false)
		}
	}
	for _, o := range s.functions() {
		f, defaults := o.Function, 0
		var names, types []string
		for i, p := range parameters(f) {
			if catalog.QuoteIdent(p.Name) != p.Name || p.Name == "" {
				p.Name = `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(p.Name) + `"`
			}
			if names = append(names, p.Name); i < len(f.Params) {
				types = append(types, fmt.Sprint(s.typeOf(&p).oid))
			}
			if p.Default != "" {
				defaults++
			}
		}
		var argNames any
		if slices.ContainsFunc(names, func(name string) bool { return name != `""` }) {
			argNames = "{" + strings.Join(names, ",") + "}"
		}
		r.add(s.FunctionOID(o), o.Name, s.SchemaOID(o.Schema), roleOID(ownerName(o.ACL)), "f", argNames, s.functionText(o).Body, sqlLanguageOID,
			false, f.Strict, f.Set, fmt.Sprintf("%.1s", f.Volatility), len(f.Params), defaults, s.resultType(f).oid, strings.Join(types, " "), o.ACL.Text(o.Kind()))
		s.setSignature(r, o)
	}
}

// setSignature completes the row of a user-defined function in pg_proc.
func (s *State) setSignature(r *rows, o *catalog.Object) {
	f := o.Function
	if f.SearchPath != nil {
		schemas := make([]string, len(f.SearchPath))
		for i, schema := range f.SearchPath {
			schemas[i] = sqllex.QuoteIfNeeded(schema)
		}
		r.set("proconfig", []string{"search_path=" + strings.Join(schemas, ", ")})
	}
	types, modes, names := []int64{}, []string{}, []string{}
	for i, p := range parameters(f) {
		mode := "i"
		if i >= len(f.Params) {
			mode = map[bool]string{false: "o", true: "t"}[f.Set]
		}
		types, modes, names = append(types, s.typeOf(&p).oid), append(modes, mode), append(names, p.Name)
	}
	setCosts(r, 100, f.Set)
	r.set("proargtypes", types[:len(f.Params)])
	r.set("proacl", aclOf(o.Kind(), o.ACL))
	if len(types) > len(f.Params) {
		r.set("proallargtypes", types)
		r.set("proargmodes", modes)
	}
	if strings.Join(names, "") != "" {
		r.set("proargnames", names)
	}
}

func fillRoutines(s *State, r *rows) {
	for _, o := range s.usableFunctions() {
		f := o.Function
		r.add(Catalog, o.Schema, s.specificName(o), Catalog, o.Schema, o.Name, "FUNCTION", s.resultType(f).name, s.functionText(o).Body,
			s.resultType(f).udt, "SQL", "SQL", yesNo(f.Volatility == "immutable"), yesNo(f.Strict), "INVOKER")
		r.set("type_udt_catalog", Catalog)
		r.set("type_udt_schema", cmp.Or(s.resultType(f).schema, ImplicitSchema))
	}
}

func fillParameters(s *State, r *rows) {
	for _, o := range s.usableFunctions() {
		for i, p := range parameters(o.Function) {
			mode := "IN"
			if i >= len(o.Function.Params) {
				mode = "OUT"
			}
			r.add(Catalog, o.Schema, s.specificName(o), i+1, mode, orNull(p.Name), s.typeOf(&p).name, s.typeOf(&p).udt, orNull(p.Default))
			r.set("udt_catalog", Catalog)
			r.set("udt_schema", cmp.Or(s.typeOf(&p).schema, ImplicitSchema))
			r.set("dtd_identifier", strconv.Itoa(i+1))
		}
	}
}

// fillRoutinePrivileges lists the grants that the role has given or received, with or without those to PUBLIC.
func fillRoutinePrivileges(public bool) func(*State, *rows) {
	return func(s *State, r *rows) {
		access := s.Meta.AccessOf(s.Role)
		for _, o := range s.functions() {
			for _, g := range o.ACL.Entries(o.Kind()) {
				if concerns(access, g, public) {
					r.add(privilege.Shown(g.Grantor), granteeName(g.Grantee), Catalog, o.Schema, s.specificName(o), Catalog, o.Schema, o.Name,
						g.Privileges.String(), yesNo(g.Options != 0 || g.Grantee == o.ACL.OwnerName()))
				}
			}
		}
	}
}
