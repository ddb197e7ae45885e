package sqltype

import (
	"cmp"
	"slices"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/exec/scalar"
	"skein/internal/semantics"
	"skein/internal/types/arrowtype"
	"skein/internal/types/coltype"
	"skein/internal/types/pgtypes"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
	"skein/sqlstate"
)

// The precision and scale of NUMERIC without modifiers, which PostgreSQL leaves unbounded.
const (
	defaultPrecision = catalog.MaxDecimalPrecision
	DefaultScale     = 9
)

// maxVarchar is PostgreSQL's bound of VARCHAR(n).
const maxVarchar = 10485760

// Type is a declared SQL type: an Arrow type and the modifiers that Arrow cannot
// express.
type Type struct {
	arrow.DataType
	MaxLength      int    // of VARCHAR(n) and CHAR(n), 0 for none
	Unbounded      bool   // NUMERIC without precision
	IntervalField  string // the smallest field of an INTERVAL, "minute to second", or "" for none
	IntervalDigits int    // of the seconds, if IntervalField is set
	// Declared is what a column of the type records.
	Declared catalog.Declared
	// Domain is set if the other fields describe the base of a domain.
	Domain *catalog.Object
}

// RoundsIntervals reports whether the type is an interval that does not keep microseconds, or
// whose fields change how text is read.
func (t Type) RoundsIntervals() bool {
	return t.IntervalField != "" && (t.IntervalField != "second" || t.IntervalDigits < 6)
}

// typeNames are the scalar types by every name the grammar yields: its own
// spellings ("pg_catalog.int4") and what users write as plain identifiers.
func typeNames(name string) (arrow.DataType, bool) {
	switch name {
	case "bool", "boolean":
		return catalog.Boolean, true
	case "int2", "smallint", "tinyint":
		return catalog.SmallInt, true
	case "int4", "int", "integer":
		return catalog.Integer, true
	case "int8", "bigint":
		return catalog.BigInt, true
	case "float4", "real":
		return catalog.Real, true
	case "float8", "double":
		return catalog.Double, true
	case "text", "varchar", "bpchar", "string":
		return catalog.Text, true
	case "bytea", "blob":
		return catalog.Bytea, true
	case "date":
		return catalog.Date, true
	case "time":
		return catalog.Time, true
	case "timestamp", "datetime":
		return catalog.Timestamp, true
	case "timestamptz":
		return catalog.TimestampTZ, true
	case "interval":
		return catalog.Interval, true
	case "json":
		return catalog.JSON, true
	case "jsonb":
		return catalog.JSONB, true
	case "uuid":
		return catalog.UUID, true
	case "numeric", "decimal":
		return catalog.Decimal(defaultPrecision, DefaultScale), true
	}
	return nil, false
}

var knownTypeNames = []string{
	"boolean", "smallint", "integer", "bigint", "real", "double precision", "numeric", "decimal", "text", "varchar",
	"bytea", "date", "time", "timestamp", "timestamptz", "interval", "uuid", "json", "jsonb",
	"int2", "int4", "int8", "float4", "float8", "bool",
}

// foreignTypes are PostgreSQL's types that Skein does not support.
var foreignTypes = []string{
	"serial", "bigserial", "smallserial", "serial2", "serial4", "serial8", "jsonpath", "xml", "money",
	"macaddr", "macaddr8", "bit", "varbit", "char", "name", "oid", "regclass", "regtype", "point",
	"line", "lseg", "box", "path", "polygon", "circle", "tsvector", "tsquery", "int4range", "int8range", "numrange",
	"daterange", "tsrange", "tstzrange", "hstore", "citext", "geometry", "vector", "record", "void", "any", "pg_lsn",
	"regconfig",
}

// packedTypes yield to a user's type of the same name, which an earlier release has allowed.
var packedTypes = map[string]arrow.DataType{"inet": coltype.Inet, "cidr": coltype.CIDR, "timetz": coltype.TimeTZ}

// duckDBTypes has, for further types of DuckDB, the narrowest type that holds their values. A 128-bit integer gets 38 digits.
var duckDBTypes = map[string]arrow.DataType{
	"int1": catalog.SmallInt, "int16": catalog.SmallInt, "short": catalog.SmallInt, "utinyint": catalog.SmallInt, "uint8": catalog.SmallInt,
	"int32": catalog.Integer, "signed": catalog.Integer, "usmallint": catalog.Integer, "uint16": catalog.Integer,
	"int64": catalog.BigInt, "long": catalog.BigInt, "uinteger": catalog.BigInt, "uint32": catalog.BigInt,
	"ubigint": catalog.Decimal(20, 0), "uint64": catalog.Decimal(20, 0),
	"hugeint": catalog.Decimal(38, 0), "uhugeint": catalog.Decimal(38, 0), "int128": catalog.Decimal(38, 0),
	"timestamp_s": &arrow.TimestampType{Unit: arrow.Second}, "timestamp_ms": &arrow.TimestampType{Unit: arrow.Millisecond},
	"timestamp_ns": &arrow.TimestampType{Unit: arrow.Nanosecond},
	"logical":      catalog.Boolean, "binary": catalog.Bytea, "varbinary": catalog.Bytea,
}

// IsWideInteger reports whether a name is that of an integer type of DuckDB for which a decimal stands.
func IsWideInteger(name string) bool { return duckDBTypes[name] != nil && IsDecimal(duckDBTypes[name]) }

// GatePacked refuses a type that is or contains inet, cidr or timetz, until the upgrade that brings it is finalized.
func GatePacked(r *syntax.Reporter, dt arrow.DataType, location int32) error {
	switch {
	case coltype.HasTimeTZ(dt):
		return syntax.RequireGate(r, compat.TimesWithZone, location, "the type "+catalog.TypeName(dt))
	case coltype.HasNetwork(dt):
		return syntax.RequireGate(r, compat.NetworkTypes, location, "the type "+catalog.TypeName(dt))
	}
	return nil
}

// IsBuiltIn reports whether a name without a schema always means a type of the system.
func IsBuiltIn(name string) bool {
	_, scalar := typeNames(name)
	return scalar || slices.Contains(knownTypeNames, name) ||
		slices.Contains([]string{"struct", "unknown", "serial", "bigserial", "smallserial", "serial2", "serial4", "serial8"}, name)
}

// Resolve returns the type that t names.
func Resolve(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	if err := r.OnlyFields(t, "names", "typmods", "typemod", "array_bounds"); err != nil {
		return Type{}, err
	}
	if len(t.ArrayBounds) > 0 {
		return arrayType(r, t)
	}
	parts := syntax.Strings(t.Names)
	name := parts[len(parts)-1]
	system := len(parts) == 2 && parts[0] == "pg_catalog"
	if r.FindType != nil && !system && (len(parts) > 1 || !IsBuiltIn(name)) {
		dt, err := r.FindType(parts, t.Location)
		switch found, domain := dt.(DomainType); {
		case err != nil:
			return Type{}, r.WithLocation(err, t.Location)
		case domain:
			return Type{}, r.Unsupported(t.Location, "domain %s in this place", found.Domain.QualifiedName()).WithHint("Use its base type, and cast the value to the domain.")
		case dt != nil && len(t.Typmods) > 0:
			return Type{}, r.ErrorAt(sqlstate.SyntaxError, t.Location, "type %s takes no modifier", catalog.TypeName(dt))
		case dt != nil:
			return Type{DataType: dt}, nil
		}
	}
	if len(parts) > 1 && !system {
		return Type{}, r.ErrorAt(sqlstate.UndefinedObject, t.Location, "type %q does not exist", strings.Join(parts, "."))
	}
	if name == "struct" {
		return structType(r, t)
	}
	if key, value, isMap := mapParts(t); isMap && r.FollowsDuckDB() {
		return mapType(r, key, value, t.Location)
	}
	if dt := duckDBTypes[name]; dt != nil && len(t.Typmods) == 0 && r.FollowsDuckDB() {
		return Type{DataType: dt, Declared: catalog.Declared{Integer: IsWideInteger(name)}}, nil
	}
	dt, ok := typeNames(name)
	if !ok {
		if dt, ok = packedTypes[name]; !ok {
			return Type{}, unknownType(r, name, t.Location)
		}
		if err := GatePacked(r, dt, t.Location); err != nil {
			return Type{}, err
		}
	}
	if name == "interval" {
		return intervalType(r, t)
	}
	mods, err := typeModifiers(r, t)
	if err != nil {
		return Type{}, err
	}
	return applyModifiers(r, name, dt, mods, t.Location)
}

// structType reads struct('name type, ...'), and struct('name'::type, ...), into which the parser rewrites struct(name
// type, ...).
func structType(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	const hint = "Write each field with its type, as in struct(a integer, b text)."
	if len(t.Typmods) > 0 && !slices.ContainsFunc(t.Typmods, func(n *pgquery.Node) bool { return n.GetTypeCast().GetArg().GetAConst().GetSval() == nil }) {
		return structOfFields(r, t)
	}
	if len(t.Typmods) != 1 || t.Typmods[0].GetAConst().GetSval() == nil {
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, t.Location, "type struct needs a list of fields").WithHint(hint)
	}
	fields := t.Typmods[0].GetAConst().GetSval().Sval
	dt, err := catalog.ParseType("struct<" + fields + ">")
	if err != nil || !declarable(dt, 0) {
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, t.Location, "%q are not the fields of a struct", fields).WithHint(hint)
	}
	if coltype.HasNumeric(dt) {
		return Type{DataType: dt}, syntax.RequireGate(r, compat.Numerics, t.Location, "a struct with a numeric")
	}
	return Type{DataType: dt}, cmp.Or(GatePacked(r, dt, t.Location), gateJSONFields(r, dt, t.Location))
}

// gateJSONFields refuses the name of a struct that contains JSON, until the upgrade from release 0.6 is finalized.
func gateJSONFields(r *syntax.Reporter, dt arrow.DataType, location int32) error {
	if !coltype.HasJSON(dt) {
		return nil
	}
	return syntax.RequireGate(r, compat.NestedFileTypes, location, "a struct with a JSON field")
}

func structOfFields(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	var fields []arrow.Field
	names := map[string]bool{}
	for _, n := range t.Typmods {
		cast := n.GetTypeCast()
		name, location := cast.Arg.GetAConst().GetSval().Sval, syntax.Location(cast.Arg)
		field, err := Resolve(r, cast.TypeName)
		switch {
		case err != nil:
			return Type{}, err
		case name == "":
			return Type{}, r.ErrorAt(sqlstate.SyntaxError, location, "a field of a struct needs a name")
		case names[name]:
			return Type{}, r.ErrorAt(sqlstate.DuplicateColumn, location, "the struct has several fields named %q", name)
		case field.MaxLength > 0, field.RoundsIntervals(), coltype.HasEnum(field.DataType):
			return Type{}, r.Unsupported(cast.TypeName.Location, "a struct field with a maximum length, interval fields or an enum type").
				WithHint("Declare it as text or interval.")
		case RoundsSeconds(field.DataType, field.Declared):
			leaf, _ := coltype.Leaf(field.DataType)
			return Type{}, r.Unsupported(cast.TypeName.Location, "a struct field of type %s(%d)", catalog.TypeName(leaf), field.Declared.Digits).
				WithHint("Declare it as %s.", catalog.TypeName(leaf))
		case !declarable(field.DataType, 1):
			return Type{}, r.ErrorAt(sqlstate.ProgramLimitExceeded, location, "the type is nested more than %d levels deep", maxNesting)
		}
		names[name], fields = true, append(fields, arrow.Field{Name: name, Type: field.DataType, Nullable: true})
	}
	dt := arrow.StructOf(fields...)
	return Type{DataType: dt}, gateJSONFields(r, dt, t.Location)
}

// maxNesting is the depth of nested types that Arrow's IPC format takes.
const maxNesting = 64

func declarable(dt arrow.DataType, depth int) bool {
	nested, ok := dt.(arrow.NestedType)
	if !ok || coltype.IsNumeric(dt) || coltype.IsPacked(dt) || coltype.IsJSON(dt) { // Each extension type has the methods of a nested one.
		return dt.ID() != arrow.NULL
	}
	return depth < maxNesting && nested.NumFields() > 0 &&
		!slices.ContainsFunc(nested.Fields(), func(f arrow.Field) bool { return !declarable(f.Type, depth+1) })
}

func unknownType(r *syntax.Reporter, name string, location int32) error {
	if name == "vector" {
		return r.Unsupported(location, "type %s", name).WithHint("Use real[], with list_distance or list_cosine_distance.")
	}
	if slices.Contains(foreignTypes, name) {
		return r.Unsupported(location, "type %s", name)
	}
	err := r.ErrorAt(sqlstate.UndefinedObject, location, "type %q does not exist", name)
	if hint := syntax.TypeAlternative(name); hint != "" {
		return err.WithHint("%s", hint)
	}
	if near := syntax.Suggest(name, knownTypeNames); near != "" {
		err = err.WithHint("Perhaps you meant %s.", near)
	}
	return err
}

// typeModifiers are the integers in parentheses after a type's name.
func typeModifiers(r *syntax.Reporter, t *pgquery.TypeName) ([]int, error) {
	mods := make([]int, len(t.Typmods))
	for i, m := range t.Typmods {
		c := m.GetAConst()
		if c == nil || c.GetIval() == nil {
			return nil, r.ErrorAt(sqlstate.InvalidParameter, syntax.Location(m), "a type modifier must be an integer")
		}
		mods[i] = int(c.GetIval().Ival)
	}
	return mods, nil
}

func applyModifiers(r *syntax.Reporter, name string, dt arrow.DataType, mods []int, location int32) (Type, error) {
	switch name {
	case "varchar", "bpchar":
		return characterType(r, name, mods, location)
	case "numeric", "decimal":
		return decimalType(r, mods, location)
	case "timestamp", "timestamptz", "datetime":
		if len(mods) == 1 {
			precise, err := catalog.TimestampOf(mods[0], name == "timestamptz")
			if err != nil {
				return Type{}, r.ErrorAt(sqlstate.InvalidParameter, location, "%w", err)
			}
			if p := mods[0]; p%3 != 0 || p == 6 {
				return Type{DataType: precise, Declared: catalog.Declared{Precise: true, Digits: p}}, nil
			}
			return Type{DataType: precise}, nil
		}
	case "time", "timetz":
		if len(mods) == 1 {
			return timeType(r, dt, mods[0], location)
		}
	}
	if len(mods) > 0 {
		return Type{}, r.ErrorAt(sqlstate.SyntaxError, location, "type %s takes no such modifier", name)
	}
	return Type{DataType: dt}, nil
}

// timeType returns TIME(p) or TIMETZ(p). As in PostgreSQL, a precision above 6 means 6.
func timeType(r *syntax.Reporter, dt arrow.DataType, digits int, location int32) (Type, error) {
	t := Type{DataType: dt, Declared: catalog.Declared{Precise: true, Digits: min(digits, 6)}}
	switch {
	case digits < 0:
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, location, "the precision of type %s must not be negative", catalog.TypeName(dt))
	case digits == 6:
		return t, nil
	}
	return t, syntax.RequireGate(r, compat.DeclaredTypes, location, "a time with a precision")
}

// RoundsSeconds reports whether a declared type is a TIME(p), a TIMETZ(p) or an INTERVAL(p) that does not keep microseconds, or an array of one.
func RoundsSeconds(dt arrow.DataType, d catalog.Declared) bool {
	leaf, _ := coltype.Leaf(dt)
	return d.Precise && d.Digits < 6 && (coltype.IsTimeOfDay(leaf) || leaf.ID() == catalog.Interval.ID())
}

func characterType(r *syntax.Reporter, name string, mods []int, location int32) (Type, error) {
	t := Type{DataType: catalog.Text, Declared: catalog.Declared{Text: catalog.Varchar}}
	if name == "bpchar" {
		t.Declared.Text = catalog.Char
	}
	if len(mods) == 0 {
		return t, nil
	}
	if len(mods) != 1 || mods[0] < 1 || mods[0] > maxVarchar {
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, location, "the length of type %s must be 1 to %d", name, maxVarchar)
	}
	t.MaxLength = mods[0]
	return t, nil
}

func decimalType(r *syntax.Reporter, mods []int, location int32) (Type, error) {
	switch len(mods) {
	case 0:
		return Type{DataType: catalog.Decimal(defaultPrecision, DefaultScale), Unbounded: true}, nil
	case 1:
		mods = append(mods, 0)
	case 2:
	default:
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, location, "type numeric takes a precision and a scale")
	}
	precision, scale := mods[0], mods[1]
	if precision < 1 || precision > catalog.MaxDecimalPrecision || scale < 0 || scale > precision {
		if r.Semantics.Has(semantics.PostgresNumerics) {
			return wideNumericType(r, precision, scale, location)
		}
		return Type{}, r.ErrorAt(sqlstate.InvalidParameter, location,
			"numeric(%d,%d): the precision must be 1 to %d and the scale 0 to the precision", precision, scale, catalog.MaxDecimalPrecision).
			WithHint("For more digits, SET numeric_rules = 'postgresql'.")
	}
	likePlain := precision == catalog.MaxDecimalPrecision && scale >= scalar.UnboundedScale
	return Type{DataType: catalog.Decimal(precision, scale), Declared: catalog.Declared{Precise: likePlain}}, nil
}

// intervalField decodes the grammar's bit mask of the fields of an INTERVAL.
func intervalField(mask int) string {
	const month, day, hour, minute, second = 1 << 1, 1 << 3, 1 << 10, 1 << 11, 1 << 12
	switch {
	case mask == minute|second:
		return "minute to second"
	case mask&second != 0:
		return "second"
	case mask&minute != 0:
		return "minute"
	case mask&hour != 0:
		return "hour"
	case mask&day != 0:
		return "day"
	case mask&month != 0:
		return "month"
	}
	return "year"
}

func intervalType(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	mods, err := typeModifiers(r, t)
	if err != nil || len(mods) == 0 {
		return Type{DataType: catalog.Interval}, err
	}
	digits, declared := 9, catalog.Declared{Fields: pgtypes.IntervalFields[mods[0]]}
	if len(mods) > 1 {
		digits, declared.Precise, declared.Digits = mods[1], true, mods[1]
	}
	return Type{DataType: catalog.Interval, IntervalField: intervalField(mods[0]), IntervalDigits: digits, Declared: declared}, nil
}

// JoinNames joins the names of types with "and", for error messages.
func JoinNames(dt ...arrow.DataType) string {
	names := make([]string, len(dt))
	for i, t := range dt {
		names[i] = catalog.TypeName(t)
	}
	return strings.Join(names, " and ")
}

// arrayType resolves an array type, whose modifiers apply to the elements. As in
// PostgreSQL, lengths in the brackets are ignored.
func arrayType(r *syntax.Reporter, t *pgquery.TypeName) (Type, error) {
	array, err := Resolve(r, &pgquery.TypeName{Names: t.Names, Typmods: t.Typmods, Typemod: t.Typemod, Location: t.Location})
	if err != nil {
		return Type{}, err
	}
	if array.IntervalField != "" {
		return Type{}, r.Unsupported(t.Location, "an array of intervals with fields")
	}
	array.DataType = coltype.ArrayOf(array.DataType, len(t.ArrayBounds))
	return array, nil
}

// ParseType returns the public type that a SQL type name such as numeric(9,2) stands for.
// It ignores the length of a VARCHAR.
func ParseType(name string) (arrow.DataType, error) {
	r, syntaxTree, err := parseTypeName(name)
	if err != nil {
		return nil, err
	}
	if MapsOf(syntaxTree).Has(arrowtype.Shape.IsMap) { // Only DuckDB's dialect has that type.
		r.Semantics |= semantics.DuckDBExpressions
	}
	t, err := Resolve(r, syntaxTree)
	return t.DataType, err
}

func parseTypeName(name string) (*syntax.Reporter, *pgquery.TypeName, error) {
	statements, err := parse.Parse("SELECT CAST(NULL AS " + name + ")")
	if err != nil {
		return nil, nil, err
	}
	targets := statements[0].Tree.GetSelectStmt().GetTargetList()
	if len(statements) > 1 || len(targets) != 1 || !targets[0].GetResTarget().GetVal().GetTypeCast().GetArg().GetAConst().GetIsnull() {
		return nil, nil, sqlstate.New(sqlstate.SyntaxError, "%q is not the name of a type", name)
	}
	return syntax.NewReporter(statements[0]), targets[0].GetResTarget().GetVal().GetTypeCast().GetTypeName(), nil
}
