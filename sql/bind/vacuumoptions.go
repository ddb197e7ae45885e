package bind

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sqlstate"
)

var (
	analyzeOptionNames = []string{"buffer_usage_limit", "skip_locked", "verbose"}
	vacuumOptionNames  = []string{
		"analyze", "buffer_usage_limit", "disable_page_skipping", "freeze", "full", "index_cleanup", "only_database_stats", "parallel",
		"process_main", "process_toast", "skip_database_stats", "skip_locked", "truncate", "verbose",
	}
	// tuningOptionNames are the options that get a notice. Skein needs none of the others to do what they ask.
	tuningOptionNames = []string{"buffer_usage_limit", "index_cleanup", "parallel", "truncate"}
)

// vacuumOptions says which options of a VACUUM or an ANALYZE are on. PARALLEL is on if it asks for workers.
type vacuumOptions map[string]bool

// rewritesTables reports whether a VACUUM with the options touches the rows of tables.
func (o vacuumOptions) rewritesTables() bool { return o["process_main"] && !o["only_database_stats"] }

func (b *ddlBinder) vacuumOptions(stmt *pgquery.VacuumStmt) (_ vacuumOptions, err error) {
	command, known := "ANALYZE", analyzeOptionNames
	if stmt.IsVacuumcmd {
		command, known = "VACUUM", vacuumOptionNames
	}
	on := vacuumOptions{"process_main": true, "process_toast": true}
	for _, n := range stmt.Options {
		def := n.GetDefElem()
		if !slices.Contains(known, def.Defname) {
			return nil, b.unrecognizedOption(command, def, known...)
		}
		on[def.Defname], err = b.vacuumOption(def)
		if err != nil {
			return nil, err
		}
		if slices.Contains(tuningOptionNames, def.Defname) {
			b.notice("the option " + strings.ToUpper(def.Defname) + " has no effect: it tunes PostgreSQL's " + command)
		}
	}
	if first, second := on.conflict(len(stmt.Rels) > 0); first != "" {
		return nil, b.ErrorAt(sqlstate.FeatureNotSupported, -1, "VACUUM cannot have both %s and %s", first, second).WithHint("Leave out one of them.")
	}
	return on, nil
}

func (b *ddlBinder) vacuumOption(def *pgquery.DefElem) (on bool, _ error) {
	const maxWorkers = 1024
	switch {
	case def.Defname == "parallel":
		workers := def.Arg.GetInteger()
		if workers == nil || workers.Ival < 0 || workers.Ival > maxWorkers {
			return false, b.ErrorAt(sqlstate.SyntaxError, def.Location, "option parallel must be an integer from 0 to %d", maxWorkers)
		}
		return workers.Ival > 0, nil
	case def.Defname == "buffer_usage_limit":
		if !isBufferLimit(def.Arg) {
			return false, b.ErrorAt(sqlstate.InvalidParameter, def.Location, "option buffer_usage_limit must be 0, or from 128 kB to 16 GB").
				WithHint("Write a size such as '2MB'.")
		}
		return true, nil
	case def.Defname == "index_cleanup" && strings.EqualFold(def.Arg.GetString_().GetSval(), "auto"):
		return true, nil
	}
	return b.BoolOption(def)
}

var (
	sizePattern = regexp.MustCompile(`^\s*([0-9.]+)\s*(B|kB|MB|GB|TB|)\s*$`)
	kilobytesOf = map[string]float64{"B": 1.0 / 1024, "": 1, "kB": 1, "MB": 1 << 10, "GB": 1 << 20, "TB": 1 << 30}
)

// isBufferLimit reports whether PostgreSQL takes a value for BUFFER_USAGE_LIMIT.
func isBufferLimit(value *pgquery.Node) bool {
	text := value.GetString_().GetSval()
	if n := value.GetInteger(); n != nil {
		text = strconv.Itoa(int(n.Ival))
	}
	parts := sizePattern.FindStringSubmatch(text)
	if parts == nil {
		return false
	}
	amount, err := strconv.ParseFloat(parts[1], 64)
	kilobytes := amount * kilobytesOf[parts[2]]
	return err == nil && (kilobytes == 0 || 128 <= kilobytes && kilobytes <= 16<<20)
}

// conflict returns two clauses that PostgreSQL refuses together, or empty names.
func (o vacuumOptions) conflict(namesTables bool) (first, second string) {
	switch {
	case o["full"] && o["parallel"]:
		return "FULL", "PARALLEL"
	case o["full"] && o["disable_page_skipping"]:
		return "FULL", "DISABLE_PAGE_SKIPPING"
	case o["full"] && o["buffer_usage_limit"] && !o["analyze"]:
		return "FULL", "BUFFER_USAGE_LIMIT"
	case o["full"] && !o["process_toast"]:
		return "FULL", "PROCESS_TOAST off"
	case !o["only_database_stats"]:
		return "", ""
	case namesTables:
		return "ONLY_DATABASE_STATS", "a list of tables"
	}
	for _, name := range []string{"analyze", "disable_page_skipping", "freeze", "full", "skip_database_stats", "skip_locked"} {
		if o[name] {
			return "ONLY_DATABASE_STATS", strings.ToUpper(name)
		}
	}
	return "", ""
}
