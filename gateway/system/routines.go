package system

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"

	"skein/catalog"
	"skein/exec"
	"skein/internal/base/sqllex"
	"skein/sql/bind"
)

// PostgreSQL's identifiers of languages.
const (
	internalLanguageOID = 12
	sqlLanguageOID      = 14
	plpgsqlLanguageOID  = 13569
)

// FunctionTexts lists the results of pg_get_functiondef, or of a function like it.
func FunctionTexts(s State, describer string) (list []bind.ObjectText) {
	for _, o := range s.functions() {
		if s.asked != nil && !slices.Contains(s.asked.OIDs, s.FunctionOID(o)) {
			continue
		}
		if o.IsProcedure() && describer == "pg_get_function_result" {
			continue
		}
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
	var list []*catalog.Object
	for _, o := range s.Meta.Objects {
		if o.Function != nil && !s.ofOtherSession(o) {
			list = append(list, o.WithCurrentRowTypes(s.Meta.Relation))
		}
	}
	return list
}

// ofOtherSession reports whether an object is a temporary macro that the session cannot call.
func (s *State) ofOtherSession(o *catalog.Object) bool {
	return o.Temporary != nil && (s.Temporary == nil || *o.Temporary != *s.Temporary)
}

// signatureColumn returns the type of a parameter or a result. That of a macro may be the pseudo-type "any".
func signatureColumn(s *State, c *catalog.Column) sqlType {
	if c.PseudoType != "" {
		return pseudoType(s, c.PseudoType)
	}
	if c.Type.ID() == arrow.NULL {
		return sqlType{name: catalog.AnyType, udt: "any", oid: signatureType(catalog.AnyType), length: 4, category: "P"}
	}
	return declaredType(s, c)
}

// unlistedPseudoTypes are PostgreSQL's identifiers of the types in signatures that pg_type lacks.
var unlistedPseudoTypes = map[string]int64{
	catalog.CursorType: 1790, "event_trigger": 3838, "anycompatible": 5077, "anycompatiblearray": 5078, "anycompatiblenonarray": 5079,
}

// pseudoType describes a value of catalog.Column.PseudoType.
func pseudoType(s *State, name string) sqlType {
	t := sqlType{name: name, udt: name, oid: cmp.Or(unlistedPseudoTypes[name], signatureType(name)), length: 4, category: "P"}
	if parts := sqllex.SplitName(name); len(parts) == 2 {
		t.name, t.schema, t.udt, t.oid = "USER-DEFINED", parts[0], parts[1], recordType.oid
		if table, exists := s.Meta.TableNamed(parts[0], parts[1]); exists {
			t.oid = s.rowTypeOID(table)
		}
	}
	return t
}

// parameterDefault writes the default of a parameter, or "".
func parameterDefault(s *State, f *catalog.Function, p *catalog.Column) string {
	if f.Macro {
		return p.Default
	}
	return skeinText(s).Default(p)
}

// usableFunctions are those that the role owns or may call.
func (s *State) usableFunctions() []*catalog.Object {
	access := s.Meta.AccessOf(s.Role)
	return slices.DeleteFunc(s.functions(), func(o *catalog.Object) bool { return !access.Owns(o.ACL) && access.Held(o.Kind(), o.ACL) == 0 })
}

func (s *State) functionText(o *catalog.Object) bind.FunctionText { return textOf(s).Function(o) }

func (s *State) specificName(o *catalog.Object) string {
	return fmt.Sprintf("%s_%d", o.Name, s.FunctionOID(o))
}

func (s *State) resultType(f *catalog.Function) sqlType {
	if len(f.Results) > 1 || f.Routine != nil && f.Routine.Procedure && f.Routine.HasOutputs() {
		return recordType
	}
	return signatureColumn(s, &f.Results[0])
}

// parameters returns those of a routine. For a SQL function, it returns the inputs, and then the results that have names.
func parameters(f *catalog.Function) (all []catalog.Parameter) {
	if f.Routine != nil {
		return f.Parameters()
	}
	for i := range f.Params {
		all = append(all, catalog.Parameter{Column: &f.Params[i], Mode: catalog.InMode})
	}
	mode := catalog.OutMode
	if f.Set {
		mode = catalog.TableMode
	}
	for i := 0; i < len(f.Results) && f.Results[0].Name != ""; i++ {
		all = append(all, catalog.Parameter{Column: &f.Results[i], Mode: mode})
	}
	return all
}

func isPLpgSQL(o *catalog.Object) bool {
	return o.IsRoutine() && o.Function.Routine.Language == catalog.PLpgSQL
}

func fillLanguages(_ *State, r *rows) {
	r.row().set("oid", internalLanguageOID).set("lanname", "internal").set("lanpltrusted", false)
	r.row().set("oid", sqlLanguageOID).set("lanname", "sql").set("lanpltrusted", true)
	r.row().set("oid", plpgsqlLanguageOID).set("lanname", catalog.PLpgSQL).set("lanispl", true).set("lanpltrusted", true)
}

func fillProc(s *State, r *rows) {
	if s.PostgreSQL {
		fillBuiltInFunctions(r)
	} else {
		for _, d := range exec.FunctionDocs() {
			r.row().set("oid", hashOID(d.Name)).set("proname", d.Name)
		}
	}
	for _, o := range s.functions() {
		if !r.wants(s.FunctionOID(o), "proname", o.Name) {
			continue
		}
		f := o.Function
		r.row().set("oid", s.FunctionOID(o)).set("proname", o.Name).set("pronamespace", s.SchemaOID(o.Schema)).set("proowner", roleOID(ownerName(o.ACL))).
			set("prolang", sqlLanguageOID).set("procost", 100).setText("prosrc", func() string { return s.functionText(o).Body }).
			setResult(s.resultType(f).oid, f.Set).
			set("proisstrict", f.Strict).set("prosecdef", f.Definer).set("provolatile", fmt.Sprintf("%.1s", f.Volatility)).
			set("proacl", either{flight: o.ACL.Text(o.Kind()), postgres: aclOf(o.Kind(), o.ACL).postgres})
		s.setParameters(r, f)
		if isPLpgSQL(o) {
			r.set("prolang", plpgsqlLanguageOID)
		}
		if o.IsProcedure() {
			r.set("prokind", "p")
		}
		if config := configOf(f); config != nil {
			r.set("proconfig", config)
		}
	}
}

// configOf returns the SET clauses of a function, as name=value.
func configOf(f *catalog.Function) (config []string) {
	if f.SearchPath != nil {
		schemas := make([]string, len(f.SearchPath))
		for i, schema := range f.SearchPath {
			schemas[i] = sqllex.QuoteIfNeeded(schema)
		}
		config = append(config, "search_path="+strings.Join(schemas, ", "))
	}
	if f.Routine != nil {
		for _, s := range f.Routine.Settings {
			config = append(config, s.Name+"="+strings.Join(s.Values, ", "))
		}
	}
	return config
}

// setResult describes a function's result in pg_proc. A set gets the row estimate that CREATE FUNCTION defaults to.
func (r *rows) setResult(typeOID int64, set bool) *rows {
	if set {
		r.set("prorows", 1000)
	}
	return r.set("prorettype", typeOID).set("proretset", set)
}

// setParameters describes the parameters of a user-defined function in pg_proc.
func (s *State) setParameters(r *rows, f *catalog.Function) {
	types, inputs := []int64{}, []int64{}
	var modes, names, quoted, defaults []string
	for _, p := range parameters(f) {
		mode, element := string(rune(p.Mode)), p.Name
		if p.Mode.IsInput() {
			inputs = append(inputs, signatureColumn(s, p.Column).oid)
		}
		if catalog.QuoteIdent(p.Name) != p.Name || p.Name == "" {
			element = quoteElement(p.Name)
		}
		if p.Default != "" {
			defaults = append(defaults, parameterDefault(s, f, p.Column))
		}
		types, modes, names, quoted = append(types, signatureColumn(s, p.Column).oid), append(modes, mode), append(names, p.Name), append(quoted, element)
	}
	r.set("pronargs", len(f.Params)).set("proargtypes", vector(inputs)).
		set("pronargdefaults", len(defaults)).set("proargdefaults", unlessZero(strings.Join(defaults, ", ")))
	if slices.ContainsFunc(modes, func(mode string) bool { return mode != "i" }) {
		r.set("proallargtypes", types).set("proargmodes", modes)
	}
	if strings.Join(names, "") != "" {
		r.set("proargnames", either{flight: "{" + strings.Join(quoted, ",") + "}", postgres: names})
	}
}

func fillRoutines(s *State, r *rows) {
	for _, o := range s.usableFunctions() {
		f, result := o.Function, s.resultType(o.Function)
		r.row().set("specific_schema", o.Schema).set("specific_name", s.specificName(o)).set("routine_schema", o.Schema).set("routine_name", o.Name).
			set("data_type", result.name).set("type_udt_schema", cmp.Or(result.schema, ImplicitSchema)).set("type_udt_name", result.udt).
			set("routine_definition", s.functionText(o).Body).set("security_type", map[bool]string{false: "INVOKER", true: "DEFINER"}[o.IsDefiner()]).
			set("is_deterministic", yesNo(f.Volatility == "immutable")).set("is_null_call", yesNo(f.Strict))
		if isPLpgSQL(o) {
			r.set("routine_body", "EXTERNAL").set("external_language", "PLPGSQL")
		}
		if o.IsProcedure() {
			r.set("routine_type", "PROCEDURE")
		}
	}
}

func fillParameters(s *State, r *rows) {
	for _, o := range s.usableFunctions() {
		for i, p := range parameters(o.Function) {
			mode := "IN"
			if p.Mode == catalog.InOutMode {
				mode = "INOUT"
			} else if p.Mode.IsOutput() {
				mode = "OUT"
			}
			r.row().set("specific_schema", o.Schema).set("specific_name", s.specificName(o)).set("ordinal_position", i+1).set("dtd_identifier", strconv.Itoa(i+1)).
				set("parameter_mode", mode).set("parameter_name", unlessZero(p.Name)).set("parameter_default", unlessZero(parameterDefault(s, o.Function, p.Column))).
				set("data_type", signatureColumn(s, p.Column).name).setUDT(signatureColumn(s, p.Column))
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
					r.row().setGrant(g).set("specific_schema", o.Schema).set("specific_name", s.specificName(o)).set("routine_schema", o.Schema).
						set("routine_name", o.Name).set("privilege_type", g.Privileges.String()).
						set("is_grantable", yesNo(g.Options != 0 || g.Grantee == o.ACL.OwnerName()))
				}
			}
		}
	}
}
