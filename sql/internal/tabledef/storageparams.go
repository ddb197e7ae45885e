package tabledef

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

// parameterType describes the values that PostgreSQL accepts for a storage parameter.
type parameterType struct {
	values  string // completes "It takes ..."
	accepts func(text string) bool
}

// parameterSet has the storage parameters of one kind of object, by name.
type parameterSet map[string]parameterType

// obsoleteIndexParameter is accepted for the dumps of old servers. No index records it, because release 0.6 could not bind it.
const obsoleteIndexParameter = "vacuum_cleanup_index_scale_factor"

var (
	booleanParameter = parameterType{"on or off", isBoolean}

	// toastParameters are those that a table has both with and without the prefix toast.
	toastParameters = parameterSet{
		"autovacuum_enabled":                    booleanParameter,
		"autovacuum_freeze_max_age":             numberParameter(100_000, 2e9),
		"autovacuum_freeze_min_age":             numberParameter(0, 1e9),
		"autovacuum_freeze_table_age":           numberParameter(0, 2e9),
		"autovacuum_multixact_freeze_max_age":   numberParameter(10_000, 2e9),
		"autovacuum_multixact_freeze_min_age":   numberParameter(0, 1e9),
		"autovacuum_multixact_freeze_table_age": numberParameter(0, 2e9),
		"autovacuum_vacuum_cost_delay":          numberParameter(0, 100),
		"autovacuum_vacuum_cost_limit":          numberParameter(1, 10_000),
		"autovacuum_vacuum_insert_scale_factor": numberParameter(0, 100),
		"autovacuum_vacuum_insert_threshold":    numberParameter(-1, math.MaxInt32),
		"autovacuum_vacuum_scale_factor":        numberParameter(0, 100),
		"autovacuum_vacuum_threshold":           numberParameter(0, math.MaxInt32),
		"log_autovacuum_min_duration":           numberParameter(-1, math.MaxInt32),
		"vacuum_index_cleanup":                  automaticParameter,
		"vacuum_truncate":                       booleanParameter,
	}

	tableParameters = toastParameters.with(parameterSet{
		"autovacuum_analyze_scale_factor": numberParameter(0, 100),
		"autovacuum_analyze_threshold":    numberParameter(0, math.MaxInt32),
		"fillfactor":                      fillFactor,
		"parallel_workers":                numberParameter(0, 1024),
		"toast_tuple_target":              numberParameter(128, 8160),
		"user_catalog_table":              booleanParameter,
	})

	columnParameters = parameterSet{
		"n_distinct":           numberParameter(-1, math.Inf(1)),
		"n_distinct_inherited": numberParameter(-1, math.Inf(1)),
	}

	tablespaceParameters = parameterSet{
		"effective_io_concurrency":   numberParameter(0, 1000),
		"maintenance_io_concurrency": numberParameter(0, 1000),
		"random_page_cost":           numberParameter(0, math.Inf(1)),
		"seq_page_cost":              numberParameter(0, math.Inf(1)),
	}

	// indexParameters has a set for each catalog.IndexOptions.Method.
	indexParameters = map[string]parameterSet{
		"":     {"fillfactor": fillFactor, "deduplicate_items": booleanParameter, obsoleteIndexParameter: numberParameter(0, 1e10)},
		"hash": {"fillfactor": fillFactor},
		"gin":  {"fastupdate": booleanParameter, "gin_pending_list_limit": numberParameter(64, math.MaxInt32)},
		"gist": {"fillfactor": fillFactor, "buffering": automaticParameter},
		"brin": {"pages_per_range": numberParameter(1, 131_072), "autosummarize": booleanParameter},
	}

	fillFactor         = numberParameter(10, 100)
	automaticParameter = parameterType{"on, off or auto", func(text string) bool { return strings.EqualFold(text, "auto") || isBoolean(text) }}
)

func numberParameter(least, most float64) parameterType {
	values := fmt.Sprintf("a number from %.0f to %.0f", least, most)
	if math.IsInf(most, 1) {
		values = fmt.Sprintf("a number of at least %.0f", least)
	}
	return parameterType{values, func(text string) bool {
		x, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		return err == nil && least <= x && x <= most
	}}
}

// isBoolean reports whether a text is a word for true or false, or an unambiguous prefix of one.
func isBoolean(text string) bool {
	text = strings.ToLower(text)
	isPrefix := func(word string) bool { return strings.HasPrefix(word, text) }
	return text != "" && text != "o" && slices.ContainsFunc([]string{"true", "false", "yes", "no", "on", "off", "1", "0"}, isPrefix)
}

func (s parameterSet) with(more parameterSet) parameterSet {
	all := maps.Clone(s)
	maps.Copy(all, more)
	return all
}

func (s parameterSet) names() []string { return slices.Sorted(maps.Keys(s)) }

func (s parameterSet) has(name string) bool {
	_, ok := s[name]
	return ok
}

// check returns PostgreSQL's error for an entry of WITH or SET, or nil.
func (s parameterSet) check(r *syntax.Reporter, def *pgquery.DefElem) *sqlstate.Error {
	kind, known := s[def.Defname]
	if !known {
		return s.unrecognized(r, def)
	}
	if value := parameterValue(def); !kind.accepts(value) {
		return r.ErrorAt(sqlstate.InvalidParameter, def.Location, "invalid value for option %s: %.200q", def.Defname, value).
			WithHint("It takes %s.", kind.values)
	}
	return nil
}

// checkList checks the list of a SET or a RESET. As in PostgreSQL, RESET takes any name.
func (s parameterSet) checkList(r *syntax.Reporter, list []*pgquery.Node, reset bool) error {
	given := map[string]bool{}
	for _, n := range list {
		switch def := n.GetDefElem(); {
		case reset && def.Arg != nil:
			return r.ErrorAt(sqlstate.SyntaxError, def.Location, "RESET takes no value for option %s", def.Defname)
		case reset:
		case def.Defnamespace != "":
			return r.ErrorAt(sqlstate.InvalidParameter, def.Location, "unrecognized parameter namespace %q", def.Defnamespace).WithHint("Leave it out.")
		case given[def.Defname]:
			return r.ErrorAt(sqlstate.InvalidParameter, def.Location, "option %s is given twice", def.Defname)
		default:
			if err := s.check(r, def); err != nil {
				return err
			}
			given[def.Defname] = true
		}
	}
	return nil
}

func (s parameterSet) unrecognized(r *syntax.Reporter, def *pgquery.DefElem) *sqlstate.Error {
	err := r.ErrorAt(sqlstate.InvalidParameter, def.Location, "unrecognized parameter %q", def.Defname)
	if near := syntax.Suggest(def.Defname, s.names()); near != "" {
		return err.WithHint("Perhaps you meant %s.", near)
	}
	return err.WithHint("The parameters are %s.", strings.Join(s.names(), ", "))
}

// isMisspelt reports whether a name resembles that of a parameter.
func (s parameterSet) isMisspelt(name string) bool {
	return !s.has(name) && syntax.Suggest(name, s.names()) != ""
}

// CheckTablespaceParameters checks the list of ALTER TABLESPACE ... SET or RESET.
func CheckTablespaceParameters(r *syntax.Reporter, list []*pgquery.Node, reset bool) error {
	return tablespaceParameters.checkList(r, list, reset)
}

// parameterText writes a parameter as name=value.
func parameterText(def *pgquery.DefElem) string { return def.Defname + "=" + parameterValue(def) }

func parameterValue(def *pgquery.DefElem) string {
	switch arg := def.Arg.GetNode().(type) {
	case *pgquery.Node_Integer:
		return strconv.Itoa(int(arg.Integer.Ival))
	case *pgquery.Node_Float:
		return arg.Float.Fval
	case *pgquery.Node_String_:
		return arg.String_.Sval
	case *pgquery.Node_TypeName: // a word that is not reserved, such as off
		return syntax.Strings(arg.TypeName.Names)[0]
	}
	return "true"
}
