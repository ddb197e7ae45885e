package rewrite

import (
	"context"
	"slices"

	"skein/internal/base/rules"
	"skein/planner/internal/cost"
	"skein/planner/internal/logical"
)

// greedyOrder joins any number of components, the best pair first. It estimates
// each pair once, from the columns that the pair is joined on.
type greedyOrder struct {
	region *joinRegion
	conds  []logical.Expr // that no join has checked yet
	parts  []*component   // nil once joined into an earlier one
	ranks  [][]pairRank   // ranks[j][i] for i < j
	part   []int          // by leaf
	output []int          // by global column: its position in its part
}

// pairRank orders the possible next joins.
type pairRank struct {
	link  int // 2: keys connect the pair; 1: other conditions do; 0: nothing does
	rows  uint64
	input uint64 // bytes
}

func (a pairRank) before(b pairRank) bool {
	if a.link != b.link {
		return a.link > b.link
	}
	if a.rows != b.rows {
		return a.rows < b.rows
	}
	return a.input < b.input
}

func newGreedyOrder(r *joinRegion, parts []*component, conds []logical.Expr) *greedyOrder {
	g := &greedyOrder{
		region: r, conds: slices.DeleteFunc(slices.Clone(conds), logical.IsVolatile), parts: parts,
		ranks: make([][]pairRank, len(parts)), part: make([]int, len(r.leaves)), output: make([]int, len(r.columns)),
	}
	for i, c := range parts {
		g.ranks[i] = make([]pairRank, i)
		g.set(i, c)
	}
	return g
}

func (g *greedyOrder) set(i int, c *component) {
	g.parts[i] = c
	for _, leaf := range c.leaves {
		g.part[leaf] = i
	}
	for output, column := range c.columns {
		g.output[column] = output
	}
}

// run leaves the join of all parts in the first one.
func (g *greedyOrder) run(ctx context.Context) error {
	changed := -1 // the part whose pairs need new ranks; -1 for all
	for range len(g.parts) - 1 {
		residuals := g.residuals()
		left, right := -1, -1
		for i, a := range g.parts {
			if a == nil {
				continue
			}
			if err := ctx.Err(); err != nil {
				return err
			}
			for j := i + 1; j < len(g.parts); j++ {
				if g.parts[j] == nil {
					continue
				}
				if changed < 0 || changed == i || changed == j {
					g.ranks[j][i] = g.rank(a, g.parts[j], residuals[[2]int{i, j}])
				}
				if left < 0 || g.ranks[j][i].before(g.ranks[right][left]) {
					left, right = i, j
				}
			}
		}
		// The earlier part stays on the left, so inputs keep their order where it
		// does not matter.
		a, b := g.parts[left], g.parts[right]
		g.set(left, g.region.join(a, b, g.region.candidate(a, b, residuals[[2]int{left, right}])))
		g.parts[right], changed = nil, left
	}
	return nil
}

// residuals groups the conditions that read exactly two parts by that pair. It
// drops the conditions that lie within one part.
func (g *greedyOrder) residuals() map[[2]int][]logical.Expr {
	byPair := make(map[[2]int][]logical.Expr)
	open := g.conds[:0]
	for _, cond := range g.conds {
		parts := g.region.leavesOf(cond)
		for i, leaf := range parts {
			parts[i] = g.part[leaf]
		}
		slices.Sort(parts)
		parts = slices.Compact(parts)
		if len(parts) == 2 {
			byPair[[2]int(parts)] = append(byPair[[2]int(parts)], cond)
		}
		if len(parts) > 1 {
			open = append(open, cond)
		}
	}
	g.conds = open
	return byPair
}

func (g *greedyOrder) rank(a, b *component, residual []logical.Expr) pairRank {
	rank := pairRank{input: cost.SaturatingAdd(a.est.Bytes, b.est.Bytes)}
	left, right := a.est, b.est
	left.Columns, right.Columns = nil, nil
	var cond logical.Expr
	if len(residual) > 0 {
		rank.link = 1
		// The residual is estimated over the joined row, so its columns may all lie on the left.
		at := make(map[int]int)
		cond = logical.MapColumns(logical.And(residual...), func(c *logical.Column) logical.Expr {
			if _, ok := at[c.Index]; !ok {
				at[c.Index] = len(left.Columns)
				owner := g.parts[g.part[g.region.columns[c.Index].leaf]]
				left.Columns = append(left.Columns, owner.est.Columns[g.output[c.Index]])
			}
			return &logical.Column{Index: at[c.Index], DataType: c.DataType, Null: c.Null}
		})
	}
	on := matchKeys(g.region.keysOf(a), g.region.keysOf(b))
	for i, k := range on {
		rank.link = 2
		on[i] = logical.JoinKey{Left: len(left.Columns), Right: len(right.Columns)}
		left.Columns = append(left.Columns, a.est.Columns[k.Left])
		right.Columns = append(right.Columns, b.est.Columns[k.Right])
	}
	if !g.region.switches.On(rules.JoinOrder) { // Of the connected pairs, the first as written comes next.
		return pairRank{link: rank.link}
	}
	rank.rows = left.InnerJoin(right, on, cond).Rows
	return rank
}
