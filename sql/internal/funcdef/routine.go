package funcdef

import (
	"slices"
	"strconv"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/inline"
	"skein/sql/internal/querybind"
	"skein/sql/internal/sqltype"
	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// newRoutine returns the Routine of a statement that defines one, or nil for a SQL function.
func newRoutine(stmt *pgquery.CreateFunctionStmt) *catalog.Routine {
	language := strings.ToLower(option(stmt.Options, "language").GetArg().GetString_().GetSval())
	if language == catalog.PLpgSQL {
		return &catalog.Routine{Procedure: stmt.IsProcedure, Language: language}
	}
	if stmt.IsProcedure {
		return &catalog.Routine{Procedure: true, Language: "sql"}
	}
	return nil
}

// routine binds the signature of a routine, and stores its body. The gateway checks the body.
func (b Binder) routine(stmt *pgquery.CreateFunctionStmt, f *catalog.Function) error {
	f.Body = catalog.View{}
	for _, n := range stmt.Parameters {
		if err := b.routineParameter(n.GetFunctionParameter(), f); err != nil {
			return err
		}
	}
	if err := b.routineResult(stmt.ReturnType, f); err != nil {
		return err
	}
	for _, c := range f.RowTypes() {
		t := b.RelationOfType(sqllex.SplitName(strings.TrimSuffix(c.PseudoType, "[]")))
		source := catalog.ViewSource{Table: t.ID, Schema: t.Schema, Name: t.Name}
		if t.System {
			source.Table = 0
		}
		f.Body.Sources = append(f.Body.Sources, source)
	}
	if f.IsTrigger() && len(f.Params) > 0 {
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "trigger functions cannot have declared arguments")
	}
	isPolymorphic := func(c catalog.Column) bool { return c.IsPolymorphic() }
	if slices.ContainsFunc(f.Results, isPolymorphic) && !slices.ContainsFunc(f.Params, isPolymorphic) {
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "cannot determine result data type").WithHint("A polymorphic result needs a polymorphic parameter.")
	}
	s, bodies := b.Statement(), syntax.Strings(option(stmt.Options, "as").GetArg().GetList().GetItems())
	switch {
	case len(bodies) == 0 && stmt.SqlBody != nil && f.Routine.Language == "sql":
		f.Routine.Source = standardBody(s.Text[s.Start:s.End])
	case len(bodies) != 1 || stmt.SqlBody != nil:
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "a routine needs exactly one body").WithHint("Write AS $$ ... $$.")
	case option(stmt.Options, "language") == nil:
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "no language specified").WithHint("Add LANGUAGE plpgsql.")
	default:
		f.Routine.Source = bodies[0]
	}
	return nil
}

var parameterModes = map[pgquery.FunctionParameterMode]catalog.ParameterMode{
	pgquery.FunctionParameterMode_FUNC_PARAM_DEFAULT: catalog.InMode, pgquery.FunctionParameterMode_FUNC_PARAM_IN: catalog.InMode,
	pgquery.FunctionParameterMode_FUNC_PARAM_OUT: catalog.OutMode, pgquery.FunctionParameterMode_FUNC_PARAM_INOUT: catalog.InOutMode,
	pgquery.FunctionParameterMode_FUNC_PARAM_VARIADIC: catalog.VariadicMode, pgquery.FunctionParameterMode_FUNC_PARAM_TABLE: catalog.TableMode,
}

func (b Binder) routineParameter(p *pgquery.FunctionParameter, f *catalog.Function) error {
	c, err := b.routineType(p.ArgType)
	if err != nil {
		return err
	}
	mode, location := parameterModes[p.Mode], p.ArgType.Location
	takesArgument := mode.IsInput() || f.Routine.Procedure
	followsDefault := len(f.Params) > 0 && f.Params[len(f.Params)-1].Default != ""
	switch {
	case c.PseudoType == catalog.VoidType, strings.HasSuffix(c.PseudoType, "trigger") && !strings.Contains(c.PseudoType, "."):
		return b.Unsupported(location, "a parameter of type %s", c.PseudoType)
	case takesArgument && strings.ContainsRune(f.Routine.Modes, rune(catalog.VariadicMode)):
		return b.ErrorAt(sqlstate.InvalidFunction, location, "VARIADIC parameter must be the last input parameter")
	case mode == catalog.VariadicMode && c.Type.ID() != arrow.LIST && !strings.HasSuffix(c.PseudoType, "array") && !strings.HasSuffix(c.PseudoType, "[]"):
		return b.ErrorAt(sqlstate.InvalidFunction, location, "VARIADIC parameter must be an array")
	case takesArgument && !mode.IsInput() && followsDefault:
		return b.ErrorAt(sqlstate.InvalidFunction, location, "procedure OUT parameters cannot appear after one with a default value")
	case p.Name != "" && slices.ContainsFunc(f.Parameters(), func(other catalog.Parameter) bool { return other.Name == p.Name }):
		return b.ErrorAt(sqlstate.InvalidFunction, location, "parameter name %q is used more than once", p.Name)
	}
	isNull := p.Defexpr.GetAConst().GetIsnull() || p.Defexpr.GetTypeCast().GetArg().GetAConst().GetIsnull()
	if isRow := strings.Contains(c.PseudoType, ".") || c.PseudoType == catalog.RecordType; isRow && p.Defexpr != nil {
		if !isNull {
			return b.Unsupported(location, "a default other than NULL for a row")
		}
		p = proto.CloneOf(p)
		p.Defexpr = &pgquery.Node{Node: &pgquery.Node_AConst{AConst: &pgquery.A_Const{Isnull: true}}}
	}
	if err := b.addParameter(p, c, f); err != nil {
		return err
	}
	f.Routine.Modes += string(rune(mode))
	return nil
}

// routineResult binds the RETURNS clause, which may be nil.
func (b Binder) routineResult(returns *pgquery.TypeName, f *catalog.Function) error {
	switch {
	case returns == nil && f.Results == nil && f.Routine.Procedure:
		f.Results = []catalog.Column{pseudoColumn(catalog.VoidType)}
		return nil
	case returns == nil && f.Results == nil:
		return b.ErrorAt(sqlstate.InvalidFunction, -1, "the function needs a RETURNS clause or OUT parameters")
	case returns == nil:
		return nil
	}
	t := proto.CloneOf(returns)
	f.Set, t.Setof = t.Setof, false
	result, err := b.routineType(t)
	switch {
	case err != nil:
		return err
	case f.Results == nil:
		f.Results = []catalog.Column{result}
	case len(f.Results) > 1 && result.PseudoType == catalog.RecordType, inline.SameParams(f.Results, []catalog.Column{result}):
	default:
		return b.ErrorAt(sqlstate.InvalidFunction, t.Location, "the return type does not match the OUT parameters").WithHint("Omit RETURNS.")
	}
	return nil
}

// routineType resolves a type in the signature of a routine.
func (b Binder) routineType(t *pgquery.TypeName) (catalog.Column, error) {
	return b.typeOfRoutine(t, false)
}

// typeOfRoutine is routineType. With mayBeMissing, an unknown name with a schema stands for a table that is being restored.
func (b Binder) typeOfRoutine(t *pgquery.TypeName, mayBeMissing bool) (catalog.Column, error) {
	parts := syntax.Strings(t.Names)
	if t.PctType {
		c, err := b.ColumnOfType(parts)
		if err != nil {
			return catalog.Column{}, err
		}
		return catalog.Column{Type: inline.Unmodified(c.Type), Domain: c.Domain, Nullable: true}, nil
	}
	brackets := strings.Repeat("[]", min(len(t.ArrayBounds), 1))
	pseudo := pseudoColumn(strings.TrimPrefix(strings.Join(parts, "."), "pg_catalog."))
	if brackets == "" && (pseudo.IsPolymorphic() || slices.Contains(routinePseudoTypes, pseudo.PseudoType)) {
		return pseudo, nil
	}
	if resolved, err := sqltype.ResolveValue(b.Reporter, t, true); err == nil {
		if leaf, _ := coltype.Leaf(resolved.DataType); pgtypes.IsAlias(leaf) && leaf != pgtypes.Varchar {
			return pseudoColumn(sqltype.AliasName(resolved.DataType)), nil
		}
	}
	c, err := b.valueType(t)
	if err == nil {
		return c, nil
	}
	switch table := b.RelationOfType(parts); {
	case table != nil && table.Temporary != nil:
		return pseudoColumn(catalog.QuoteIdent(querybind.TempSchema) + "." + catalog.QuoteIdent(table.Name) + brackets), nil
	case table != nil:
		return pseudoColumn(table.QualifiedName() + brackets), nil
	case len(parts) == 2 && sqlstate.CodeOf(err) == sqlstate.UndefinedObject && mayBeMissing:
		return pseudoColumn((&catalog.Table{Schema: parts[0], Name: parts[1]}).QualifiedName() + brackets), nil
	}
	return c, err
}

var routinePseudoTypes = []string{catalog.VoidType, catalog.RecordType, catalog.CursorType, "trigger", "event_trigger"}

func pseudoColumn(name string) catalog.Column {
	return catalog.Column{Type: catalog.Text, PseudoType: name, Nullable: true}
}

// routineSetting applies a SET or RESET clause to the settings of a routine other than search_path. The gateway checks the values.
func (b Binder) routineSetting(f *catalog.Function, set *pgquery.VariableSetStmt) error {
	name := strings.ToLower(set.Name)
	f.Routine.Settings = slices.DeleteFunc(slices.Clone(f.Routine.Settings), func(s catalog.RoutineSetting) bool {
		return s.Name == name || set.Kind == pgquery.VariableSetKind_VAR_RESET_ALL
	})
	setting := catalog.RoutineSetting{Name: name}
	switch set.Kind {
	case pgquery.VariableSetKind_VAR_SET_CURRENT:
		value, err := b.Env.Session.Settings.Setting(b.Ctx, name)
		if err != nil {
			return err
		}
		setting.Values = []string{value}
	case pgquery.VariableSetKind_VAR_SET_VALUE:
		for _, n := range set.Args {
			if n.GetAConst() == nil {
				return b.Unsupported(syntax.Location(n), "this value of a setting")
			}
			setting.Values = append(setting.Values, constantText(n.GetAConst()))
		}
	case pgquery.VariableSetKind_VAR_SET_MULTI:
		return b.Unsupported(-1, "SET %s on a routine", set.Name)
	default:
		return nil
	}
	f.Routine.Settings = append(f.Routine.Settings, setting)
	return nil
}

func constantText(c *pgquery.A_Const) string {
	if n := c.GetIval(); n != nil {
		return strconv.Itoa(int(n.Ival))
	}
	return c.GetSval().GetSval() + c.GetFval().GetFval()
}
