package bind

import (
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/sql/internal/syntax"
	"skein/sqlstate"
)

func init() {
	register((*binder).explain)
}

// Explain shows the plan of a statement, and with Analyze runs it.
type Explain struct {
	Statement Statement
	Analyze   bool
	Verbose   bool
	Costs     bool // show estimates
	Timing    bool // with Analyze: how long operators take
	Summary   bool // how long planning and execution take
	JSON      bool // instead of text
	XML       bool // likewise, in PostgreSQL's structure
	YAML      bool // likewise
	Buffers   bool // with Analyze: the I/O of operators
	Settings  bool // show the changed settings that plans depend on
	WAL       bool // with Analyze
	Rules     bool // list the rules that the plan depends on, instead of the plan
	Scans     bool // list the conditions on the scans of temporary tables, instead of the plan
	// NoStatistics says that row-level security or a SECURITY DEFINER function hides rows from the role. The plan must not depend on them.
	NoStatistics bool
}

func (e *Explain) substitute(s *substitution) (Statement, error) {
	out := *e
	var err error
	out.Statement, err = e.Statement.substitute(s)
	return &out, err
}

// explainUnsupported lists the options that PostgreSQL has added after version 15, which Skein reports to its clients.
var explainUnsupported = map[string]bool{"generic_plan": true, "memory": true, "serialize": true}

// explain binds EXPLAIN. As in PostgreSQL, the last occurrence of a repeated option counts, and SUMMARY defaults to the
// value of ANALYZE.
func (b *binder) explain(s *pgquery.ExplainStmt) (*Explain, error) {
	if err := b.OnlyFields(s, "query", "options"); err != nil {
		return nil, err
	}
	e := &Explain{Costs: true, Timing: true}
	var timing, summary *pgquery.DefElem
	for _, o := range s.Options {
		def := o.GetDefElem()
		if err := explainOption(b.Reporter, e, def); err != nil {
			return nil, err
		}
		switch def.Defname {
		case "timing":
			timing = def
		case "summary":
			summary = def
		}
	}
	if timing != nil && e.Timing && !e.Analyze {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, timing.Location, "EXPLAIN option TIMING requires ANALYZE")
	}
	if e.WAL && !e.Analyze {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, -1, "EXPLAIN option WAL requires ANALYZE")
	}
	if e.Rules && (e.XML || e.YAML) {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, -1, "EXPLAIN option RULES needs FORMAT TEXT")
	}
	if e.Rules && (e.Analyze || e.JSON) {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, -1, "EXPLAIN option RULES cannot be combined with ANALYZE or FORMAT JSON")
	}
	if e.Scans && (e.Analyze || e.Rules) {
		return nil, b.ErrorAt(sqlstate.InvalidParameter, -1, "EXPLAIN option SCANS cannot be combined with ANALYZE or RULES")
	}
	if summary == nil {
		e.Summary = e.Analyze
	}
	b.Resolver.Explaining = true
	defer b.SkipCalls(!e.Analyze)()
	inner, err := b.statement(s.Query)
	if err != nil {
		return nil, err
	}
	e.NoStatistics = b.RowSecurity.Applies || b.Resolver.HidesStatistics
	if e.NoStatistics {
		e.Costs = false
		if e.Analyze || e.Rules {
			return nil, b.ErrorAt(sqlstate.InsufficientPrivilege, -1, "EXPLAIN with ANALYZE or RULES would show rows that row-level security hides").
				WithHint("Use plain EXPLAIN, or a role with SELECT on all tables and BYPASSRLS.")
		}
	}
	if _, ok := inner.(explainable); ok {
		e.Statement = inner
		return e, nil
	}
	return nil, b.Unsupported(-1, "EXPLAIN of this statement")
}

func explainOption(report *syntax.Reporter, e *Explain, def *pgquery.DefElem) error {
	set := map[string]*bool{
		"analyze": &e.Analyze, "verbose": &e.Verbose, "costs": &e.Costs, "timing": &e.Timing, "summary": &e.Summary, "rules": &e.Rules,
		"buffers": &e.Buffers, "settings": &e.Settings, "wal": &e.WAL, "scans": &e.Scans,
	}[def.Defname]
	switch {
	case set != nil:
		on, err := report.BoolOption(def)
		*set = on
		return err
	case def.Defname == "format":
		return explainFormat(report, e, def)
	case explainUnsupported[def.Defname]:
		serializesNothing := def.Defname == "serialize" && def.GetArg().GetString_().GetSval() == "none"
		if on, err := report.BoolOption(def); err == nil && !on || serializesNothing { // Tools list every option.
			return nil
		}
		return report.Unsupported(def.Location, "EXPLAIN option %s", strings.ToUpper(def.Defname))
	}
	err := report.ErrorAt(sqlstate.SyntaxError, def.Location, "unrecognized EXPLAIN option %q", def.Defname)
	return err.WithHint("The options are ANALYZE, VERBOSE, COSTS, TIMING, SUMMARY, BUFFERS, SETTINGS, WAL, RULES and FORMAT.")
}

func explainFormat(report *syntax.Reporter, e *Explain, def *pgquery.DefElem) error {
	switch name := strings.ToLower(def.GetArg().GetString_().GetSval()); name {
	case "text", "json", "xml", "yaml":
		e.JSON, e.XML, e.YAML = name == "json", name == "xml", name == "yaml"
	default:
		return report.ErrorAt(sqlstate.InvalidParameter, def.Location, "unrecognized value for EXPLAIN option \"format\": %q", name).
			WithHint("The formats are TEXT, JSON, XML and YAML.")
	}
	return nil
}
