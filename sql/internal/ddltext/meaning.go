package ddltext

import (
	"context"
	"reflect"
	"regexp"
	"strings"

	pgquery "github.com/pganalyze/pg_query_go/v6"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/semantics"
	"skein/planner"
	"skein/sql/internal/querybind"
	"skein/sql/internal/syntax"
	"skein/sql/parse"
)

// definition is a stored text that can be bound under other settings than its own, to find out which of them matter.
type definition struct {
	text string
	own  settings
	// hasZone says that the definition keeps a time zone. Others use that of the session that evaluates them.
	hasZone bool
	// unmarked says that own may have switches that the text does not need.
	unmarked bool
	// fixedScales says that an earlier release has stored the expression, whose values may have other digits if it is defined again.
	fixedScales bool
	// ownScales says that the printed text must name its own scales.
	ownScales bool
	// names are the present columns of the relations that the text reads, and the parameters of its function.
	names []catalog.Column
	// callsObjects says that the text may call a function, whose result has further columns.
	callsObjects bool
	bind         func(settings) meaning
	bound        map[settings]meaning
}

// meaning is the result of binding a definition.
type meaning struct {
	plan  any // an expression, or the plan and the columns of a query
	notes syntax.Notes
	err   error
}

func (m meaning) equals(other meaning) bool {
	if m.err != nil || other.err != nil {
		return false
	}
	if e, ok := m.plan.(planner.Expr); ok && planner.EqualExpr(e, other.plan.(planner.Expr)) {
		return true
	}
	return reflect.DeepEqual(m.plan, other.plan)
}

func (d *definition) under(s settings) meaning {
	if s.behaviors.Version() == 0 {
		s.behaviors = s.behaviors.WithVersion(semantics.VersionOf(d.text))
	}
	m, known := d.bound[s]
	if !known {
		if d.bound == nil {
			d.bound = map[settings]meaning{}
		}
		m = d.bind(s)
		d.bound[s] = m
	}
	return m
}

// meansTheSame reports whether defining the text again under other settings keeps its meaning. In doubt, it reports false.
func (d *definition) meansTheSame(other settings) bool {
	if !d.hasZone {
		other.zone = d.own.zone
	}
	if other == d.own {
		return true
	}
	differing := other.behaviors ^ d.own.behaviors
	if !d.unmarked && differing.Has(d.own.behaviors&^semantics.NumericRules) { // The text stores only the switches that it needs.
		return false
	}
	m, sameZone := d.under(other), other.zone == d.own.zone
	switch {
	case m.err != nil:
		return d.under(d.own).err != nil && sameZone && !differing.Has(mayDependOn(d.text))
	case differing.Has(semantics.FixedTimeConstants) && hasRelativeTime(m.notes):
		return false
	case sameZone && !differing.Has(m.notes.Needed|d.own.behaviors|semantics.NumericRules): // It would be stored as it is now.
		return true
	}
	return m.equals(d.under(d.own))
}

// mayCaptureKeyword reports whether a keyword such as current_user in the printed text could mean a column in DuckDB's dialect.
func (d *definition) mayCaptureKeyword(text string) bool {
	keywords, others := map[string]bool{}, map[string]bool{}
	for _, c := range d.names {
		others[strings.ToLower(c.Name)] = true
	}
	before, lexer := "", sqllex.New(text)
	for t := lexer.Next(); t.Kind != sqllex.EOF; before, t = strings.ToLower(t.Text), lexer.Next() {
		if word := strings.ToLower(strings.Trim(t.Text, `"`)); parse.IsValueKeyword(t) && before != "as" && before != "." {
			keywords[word] = true
		} else {
			others[word] = true
		}
	}
	for word := range keywords {
		if others[word] || d.callsObjects || d.under(d.own).err != nil { // Only a session knows the columns of files.
			return true
		}
	}
	return false
}

func (d *definition) over(t *catalog.Table) *definition {
	d.names = t.Columns
	return d
}

func hasRelativeTime(notes syntax.Notes) bool {
	for _, c := range notes.Times {
		if c.Relative {
			return true
		}
	}
	return false
}

var (
	valueForms   = regexp.MustCompile(`(?i)[~[]|regex|similar|substring|collate|date|time|series|julian|to_char|between|now'|day'|tomorrow`)
	numericForms = regexp.MustCompile(`(?i)[-+*/%^]|\d\.|numeric|dec|char|sum|avg|mean|std|var|median|extract|round|trunc|pow|sqrt|exp|ln|log`)
)

// mayDependOn estimates from its words which switches matter to a text that only a session can bind, such as one that reads files.
func mayDependOn(text string) semantics.Set {
	text, _ = semantics.Cut(text)
	return semantics.DuckDB.With(semantics.FloatDivision, strings.Contains(text, "/")).
		With(semantics.ValueRules, valueForms.MatchString(text)).With(semantics.NumericRules, numericForms.MatchString(text))
}

type exprBinder func(*querybind.ExprBinder, *pgquery.Node) (planner.Expr, error)

// expression describes a stored expression of a table, a domain or a parameter.
func expression(c querybind.StoredCatalog, stored string, rules catalog.NumericRules, calls *catalog.Calls, bind exprBinder) *definition {
	own := semantics.Of(stored, rules)
	// Fixed scales have a comment of their own, so they do not count as a difference within PostgreSQL's rules.
	ownScales := own.Has(semantics.OwnScales) || !own.Has(semantics.NumericRules)
	d := &definition{text: stored, own: settingsOf(own, ""), bind: func(s settings) (m meaning) {
		session := querybind.Session{Zone: s.zone}.WithSemantics(s.behaviors)
		text := semantics.Mark(stored, s.behaviors.With(semantics.OwnScales, ownScales))
		noting := func(b *querybind.ExprBinder, n *pgquery.Node) (planner.Expr, error) {
			defer func() { m.notes = b.Notes }()
			return bind(b, n)
		}
		if !calls.IsLive() {
			m.plan, m.err = querybind.BindStored(context.Background(), session, text, calls, noting)
			return m
		}
		stmt, n, err := querybind.ParseStored(text)
		if err != nil {
			return meaning{err: err}
		}
		m.plan, m.err = noting(querybind.TrialLiveDefault(querybind.NewTrial(stmt, session, c), calls), n)
		return m
	}}
	if !ownScales {
		again := expression(c, semantics.Mark(stored, own|semantics.OwnScales), rules, calls, bind)
		m := d.under(d.own)
		d.fixedScales = m.err == nil && !m.equals(again.under(d.own))
	}
	return d
}

func (d *definition) inZone(zone string) *definition {
	d.own, d.hasZone = settingsOf(d.own.behaviors, zone), true
	return d
}

// storedQuery describes the query of a view or a policy, or the body of function unless that is nil.
func storedQuery(c querybind.StoredCatalog, v *catalog.View, function *catalog.Object) *definition {
	var names []catalog.Column
	for _, source := range v.Sources {
		if c.Relation == nil {
			break
		}
		if t := c.Relation(source.Table); t != nil {
			names = append(names, t.Columns...)
		}
	}
	if function != nil {
		names = append(names, function.Function.Params...)
	}
	own := settingsOf(semantics.Of(v.Query, v.NumericRules), "")
	return &definition{text: v.Query, names: names, callsObjects: len(v.Objects) > 0, own: own, bind: func(s settings) meaning {
		query, o := withSemantics(v, s.behaviors), function
		if o != nil {
			o = withBody(*o, query)
		}
		b := querybind.NewTrial(&parse.Statement{}, querybind.Session{}, c)
		node, fields, err := querybind.TrialQuery(b, query, o)
		if o != nil { // A printed body is quoted, so it keeps words such as 'today'.
			b.Entered.Times = nil
		}
		if err == nil {
			clearNames(node)
		}
		return meaning{[]any{node, fields}, b.Entered, err}
	}}
}

// clearNames removes the names of a plan's projected columns, which only its results need.
func clearNames(n planner.Node) {
	switch n := n.(type) {
	case *planner.Values:
		n.Fields = nil
	case *planner.Project:
		n.Names = nil
		for _, e := range n.Exprs {
			planner.ContainsExpr(e, func(e planner.Expr) bool {
				if c, ok := e.(*planner.Column); ok {
					c.Name = ""
				}
				return false
			})
		}
	}
	for _, input := range n.Inputs() {
		clearNames(input)
	}
}

// withSemantics returns a query as it is stored with other semantics. Their comment moves all names.
func withSemantics(v *catalog.View, s semantics.Set) *catalog.View {
	text, _ := semantics.Cut(v.Query)
	out := edited(*v, []edit{{0, len(v.Query) - len(text), semantics.Mark("", s)}})
	out.NumericRules = s.Numerics()
	for _, use := range v.Objects {
		use.Offset += len(out.Query) - len(v.Query)
		out.Objects = append(out.Objects, use)
	}
	return out
}

// withBody returns a function whose body is a result of withSemantics.
func withBody(o catalog.Object, body *catalog.View) *catalog.Object {
	f := *o.Function
	f.Body, f.Qualifiers = *body, nil
	for _, at := range o.Function.Qualifiers {
		f.Qualifiers = append(f.Qualifiers, at+len(body.Query)-len(o.Function.Body.Query))
	}
	o.Function = &f
	return &o
}
