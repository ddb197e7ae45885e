package pgdiff

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// form generates the expressions for one signature, cast or input format.
type form struct {
	name     string
	generate func(*rand.Rand) string
}

var (
	types       = slices.Sorted(maps.Keys(values))
	numberTypes = list("smallint¦integer¦bigint¦decimal¦numeric¦real¦double precision")

	call     = regexp.MustCompile(`^([\w ]+)\((.*)\)$`)
	operator = regexp.MustCompile(`^(?:(.+?) )?([^\w\s\[\]]+|(?:not )?i?like|not|is (?:not )?distinct from) (.+)$`)
	postfix  = regexp.MustCompile(`^(\w+) (is (?:not )?\w+)$`)

	// skipped matches the functions whose result is not determined by their arguments, and
	// the series of timestamps, which edge values make endless.
	skipped = regexp.MustCompile(`random|uuidv|sleep|advisory|_backend|^(clock_timestamp|timeofday|nextval|setval|currval|lastval|set_config|array_shuffle|array_sample)\(|^(generate_series|range)\(time`)
)

func pick(r *rand.Rand, from []string) string { return from[r.IntN(len(from))] }

func quote(s string) string { return "'" + strings.ReplaceAll(s, "'", "''") + "'" }

// constant returns one of texts, or sometimes NULL, as a constant of a type.
func constant(r *rand.Rand, typ string, texts []string) string {
	if r.IntN(25) == 0 {
		return "NULL::" + typ
	}
	return quote(pick(r, texts)) + "::" + typ
}

// argument is like constant, but hides half of the values from constant folding.
func argument(r *rand.Rand, typ string, texts []string) string {
	if r.IntN(2) == 0 {
		return "CASE WHEN yes THEN " + constant(r, typ, texts) + " END"
	}
	return constant(r, typ, texts)
}

// parseSignature splits a signature of skein.functions. render writes a call with the
// given arguments. It is nil if the signature is not understood.
func parseSignature(signature string) (name string, params []string, render func(args []string) string) {
	if m := call.FindStringSubmatch(signature); m != nil {
		if m[2] != "" {
			params = strings.Split(m[2], ", ")
		}
		for i, p := range params {
			params[i] = parameterType(p)
		}
		return m[1], params, func(args []string) string {
			if syntax, ok := specialSyntax[fmt.Sprint(m[1], len(args))]; ok {
				return strings.NewReplacer("$1", args[0], "$2", args[1%len(args)], "$3", args[2%len(args)]).Replace(syntax)
			}
			if slices.Contains(list("coalesce¦nullif¦greatest¦least"), m[1]) {
				return m[1] + "(" + strings.Join(args, ", ") + ")"
			}
			return `"` + m[1] + `"(` + strings.Join(args, ", ") + ")"
		}
	}
	if m := postfix.FindStringSubmatch(signature); m != nil {
		return m[2], m[1:2], func(args []string) string { return "(" + args[0] + ") " + m[2] }
	}
	m := operator.FindStringSubmatch(signature)
	switch {
	case m == nil:
		return "", nil, nil
	case m[1] == "":
		return m[2], m[3:], func(args []string) string { return m[2] + " (" + args[0] + ")" }
	}
	return m[2], []string{m[1], m[3]}, func(args []string) string { return "(" + args[0] + ") " + m[2] + " (" + args[1] + ")" }
}

// parameterType removes the name and the default from a parameter of a signature.
func parameterType(param string) string {
	param, _, _ = strings.Cut(param, " = ")
	if name, typ, named := strings.Cut(param, " "); named && name != "double" {
		return typ
	}
	return param
}

// specialSyntax holds the functions that SQL spells with keywords, by name and argument count.
var specialSyntax = map[string]string{
	"and2": "$1 AND $2", "and3": "$1 AND $2 AND $3", "or2": "$1 OR $2", "or3": "$1 OR $2 OR $3",
	"not like3": "$1 NOT LIKE $2 ESCAPE $3", "not ilike3": "$1 NOT ILIKE $2 ESCAPE $3",
	"like3": "$1 LIKE $2 ESCAPE $3", "ilike3": "$1 ILIKE $2 ESCAPE $3", "position2": "position($1 IN $2)",
}

// concreteType resolves a parameter of a signature. It returns "" if no values exist for it.
func concreteType(r *rand.Rand, param, element string) string {
	switch param {
	case "number":
		return pick(r, numberTypes)
	case "any", "element":
		return element
	case "array", "any[]":
		return element + "[]"
	}
	if values[param] == nil {
		return ""
	}
	return param
}

// functionForm returns the form of a signature, or false if it has a type without values.
func functionForm(signature string) (form, bool) {
	name, params, render := parseSignature(signature)
	variadic := slices.Contains(params, "...")
	params = slices.DeleteFunc(params, func(p string) bool { return p == "..." })
	elements := types
	if slices.Contains(params, "array") || slices.Contains(params, "any[]") {
		elements = list("integer¦text¦numeric")
	}
	unknown := func(p string) bool { return concreteType(rand.New(rand.NewPCG(0, 0)), p, "text") == "" }
	if render == nil || slices.ContainsFunc(params, unknown) {
		return form{}, false
	}
	return form{signature, func(r *rand.Rand) string {
		element, n := pick(r, elements), len(params)
		if variadic && n > 0 {
			n += r.IntN(2)
		}
		args := make([]string, n)
		for i := range args {
			typ := concreteType(r, params[min(i, len(params)-1)], element)
			args[i] = argument(r, typ, values[typ])
			key := fmt.Sprintf("%s(%s) %d %s", name, strings.Join(params, ", "), i+1, typ)
			for _, h := range hints {
				if h.argument.MatchString(key) {
					args[i] = argument(r, typ, h.values)
					break
				}
			}
		}
		if name == "extract" { // the field decides the result type, so it is part of the syntax
			return "extract(" + pick(r, fields) + " FROM " + args[1] + ")"
		}
		return render(args)
	}}, true
}

// castForms returns the casts between all types, and the input formats.
func castForms() (forms []form) {
	for _, from := range types {
		for _, to := range slices.Concat(types, list("decimal(10,2)¦varchar(3)¦timestamp(0)¦timestamp(3)")) {
			forms = append(forms, form{"cast " + from + " to " + to, func(r *rand.Rand) string {
				return "CAST(" + argument(r, from, values[from]) + " AS " + to + ")"
			}})
		}
		forms = append(forms, form{"input " + from, func(r *rand.Rand) string {
			return "CAST(" + argument(r, "text", slices.Concat(inputs[from], values[from])) + " AS " + from + ")"
		}})
	}
	return forms
}

// aggregateForms returns each aggregate over one to four rows (x, y), which n numbers.
func aggregateForms() (forms []form) {
	add := func(of []string, tail, names string) {
		for name := range strings.FieldsSeq(names) {
			forms = append(forms, form{"aggregate " + name + tail, func(r *rand.Rand) string {
				typ, rows := pick(r, of), make([]string, 1+r.IntN(4))
				for n := range rows {
					rows[n] = fmt.Sprintf("(%d, %s, %s)", n, constant(r, typ, values[typ]), constant(r, typ, values[typ]))
				}
				return "(SELECT " + name + tail + " FROM (VALUES " + strings.Join(rows, ", ") + ") v(n, x, y))"
			}})
		}
	}
	add(types, "(x)", "count min max sum avg bool_and bool_or bit_and bit_or bit_xor")
	add(types, "(DISTINCT x)", "count")
	add(types, "(x ORDER BY n DESC)", "array_agg json_agg jsonb_agg")
	add(types, "(x, y ORDER BY n)", "string_agg json_object_agg jsonb_object_agg")
	add(types, " WITHIN GROUP (ORDER BY x)", "mode() percentile_disc(0.5) percentile_cont(0.25)")
	add(numberTypes, " WITHIN GROUP (ORDER BY x)", "rank(1) dense_rank(1) percent_rank(1) cume_dist(1)")
	add(numberTypes, "(x)", "var_pop var_samp stddev_pop stddev_samp")
	add(numberTypes, "(y, x)", "corr covar_pop covar_samp regr_avgx regr_avgy regr_count regr_intercept regr_r2 regr_slope regr_sxx regr_sxy regr_syy")
	return forms
}
