package bind

import (
	"slices"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/internal/schema/opclass"
	"skein/sql/internal/infobind"
)

// This file lists the objects that Skein shares with PostgreSQL, although users cannot create their kinds. DROP ... IF EXISTS
// must not report them as missing. Each list is a text of words.

var builtInNames = map[pgquery.ObjectType]string{
	pgquery.ObjectType_OBJECT_ACCESS_METHOD: "heap btree hash gin gist brin",
	pgquery.ObjectType_OBJECT_COLLATION:     "default C POSIX ucs_basic",
	pgquery.ObjectType_OBJECT_LANGUAGE:      "internal sql plpgsql",
	pgquery.ObjectType_OBJECT_OPCLASS:       "bpchar_ops bpchar_pattern_ops int2_ops int4_ops int8_ops text_ops text_pattern_ops varchar_ops varchar_pattern_ops",
	pgquery.ObjectType_OBJECT_OPFAMILY:      "bpchar_ops bpchar_pattern_ops integer_ops text_ops text_pattern_ops",
	pgquery.ObjectType_OBJECT_TABLESPACE:    "pg_default pg_global",
}

const (
	numberTypes = "int2 int4 int8 float4 float8 numeric"
	textTypes   = "text varchar bpchar name"
)

// builtInAggregates has names of aggregates, and the signatures that each of them has.
var builtInAggregates = [][2]string{
	{"count", "* any"},
	{"min max", numberTypes + " text bpchar date time timetz timestamp timestamptz interval oid inet anyarray anyenum"},
	{"sum avg", numberTypes + " interval"},
	{"stddev stddev_pop stddev_samp variance var_pop var_samp", numberTypes},
	{"bit_and bit_or bit_xor", "int2 int4 int8"},
	{"bool_and bool_or every", "bool"},
	{"array_agg", "anyarray anynonarray"},
	{"any_value json_agg jsonb_agg mode", "anyelement"},
	{"json_object_agg jsonb_object_agg", "any,any"},
	{"string_agg", "text,text bytea,bytea"},
	{"corr covar_pop covar_samp regr_avgx regr_avgy regr_count regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy", "float8,float8"},
}

// builtInCasts has source types, and the types to which pg_cast has a cast from each of them.
var builtInCasts = [][2]string{
	{numberTypes, numberTypes},
	{textTypes, textTypes},
	{"date timestamp timestamptz", "date timestamp timestamptz"},
	{"timestamp timestamptz interval timetz", "time"},
	{"time", "interval timetz"},
	{"bool inet cidr", "text varchar bpchar"},
	{"inet cidr", "inet cidr"},
	{"bool oid", "int4"},
	{"int4", "bool"},
	{"int2 int4 int8", "oid"},
	{"oid", "int8"},
	{"json", "jsonb"},
	{"jsonb", "json bool " + numberTypes},
}

func hasWord(list, word string) bool { return slices.Contains(strings.Fields(list), word) }

func hasPair(pairs [][2]string, first, second string) bool {
	return slices.ContainsFunc(pairs, func(p [2]string) bool { return hasWord(p[0], first) && hasWord(p[1], second) })
}

// unqualified returns the last part of a name, and reports whether the name can find an object of pg_catalog.
func unqualified(parts []string) (name string, inCatalog bool) {
	if len(parts) == 0 {
		return "", false
	}
	return parts[len(parts)-1], len(parts) == 1 || parts[len(parts)-2] == "pg_catalog"
}

func isBuiltInName(kind pgquery.ObjectType, parts []string) bool {
	name, inCatalog := unqualified(parts)
	isKeylessClass := kind == pgquery.ObjectType_OBJECT_OPCLASS && slices.ContainsFunc(opclass.All, func(c opclass.Class) bool { return c.Name == name })
	return inCatalog && (isKeylessClass || hasWord(builtInNames[kind], name))
}

// isBuiltInSignature reports whether an aggregate or an operator is built in.
func isBuiltInSignature(kind pgquery.ObjectType, parts, types []string) bool {
	name, inCatalog := unqualified(parts)
	switch {
	case !inCatalog:
		return false
	case kind == pgquery.ObjectType_OBJECT_OPERATOR:
		return infobind.IsBuiltInOperator(name, types[0], types[1])
	case len(types) == 0:
		return hasPair(builtInAggregates, name, "*")
	}
	return hasPair(builtInAggregates, name, strings.Join(types, ","))
}

func isBuiltInCast(from, to string) bool { return from != to && hasPair(builtInCasts, from, to) }
