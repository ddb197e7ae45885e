package sqldiff

import (
	"math/rand/v2"
	"slices"
)

// panel is an aggregate that a run repeats while the rows change, as a dashboard would. Its period moves now and then.
type panel struct {
	query  *Query
	where  *Expr // the condition besides the period, or nil
	table  *Table
	column *Expr // of the period
	values []Literal
	op     string
}

// panelGenerator makes the queries that the query cache serves.
type panelGenerator struct{ *generator }

func newPanelGenerator(tables []*Table, seed, round uint64) panelGenerator {
	return panelGenerator{&generator{dataGenerator: dataGenerator{r: rand.New(rand.NewPCG(seed, ^round))}, tables: tables}}
}

func (g panelGenerator) panel() *panel {
	g.alias, g.depth = 0, 1
	p := &panel{table: pick(g, g.tables), op: pick(g, []string{">=", ">=", ">", "<", "<="})}
	s := &Select{From: &From{Table: p.table.Name, Alias: "p"}}
	sc := g.tableScope(p.table, "p")
	g.choosePeriod(p, sc)
	if g.chance(40) {
		other := pick(g, g.tables)
		on := &Expr{Type: Bool, Skein: "(p.k = d." + pick(g, []string{"id", "k"}) + ")"}
		s.From = &From{Join: pick(g, []string{"JOIN", "LEFT JOIN"}), Left: s.From, Right: &From{Table: other.Name, Alias: "d"}, On: on}
		sc = &scope{columns: slices.Concat(sc.columns, g.tableScope(other, "d").columns)}
	}
	if g.chance(30) {
		p.where = g.condition(sc, 1)
	}
	g.grouped(s, sc)
	p.query = &Query{Select: s, Limit: -1, Prepared: g.chance(30)}
	g.move(p)
	return p
}

// choosePeriod prefers the types whose bounds the cache rounds.
func (g panelGenerator) choosePeriod(p *panel, sc *scope) {
	candidates := []int{0}
	for i, c := range p.table.Columns {
		switch c.Type {
		case Big, Stamp:
			candidates = append(candidates, i, i, i)
		case Int, Date:
			candidates = append(candidates, i)
		}
	}
	at := pick(g, candidates)
	p.column = sc.columns[at]
	for _, row := range p.table.Rows {
		p.values = append(p.values, row[at])
	}
}

// move sets the bound of the period to the value of a random row.
func (g panelGenerator) move(p *panel) {
	p.query.Select.Where = p.where
	if len(p.values) == 0 {
		return
	}
	value := pick(g, p.values)
	bound := &Expr{Type: p.column.Type, Skein: value.Skein, Duck: value.Duck}
	period := &Expr{Type: Bool, Skein: "($1 " + p.op + " $2)", Args: []*Expr{p.column.clone(), bound}}
	if p.where != nil {
		period = &Expr{Type: Bool, Skein: "($1 AND $2)", Lazy: true, Args: []*Expr{period, p.where}}
	}
	p.query.Select.Where = period
}
