package decorrelate

import (
	"slices"

	"skein/catalog"
	"skein/columnar"
	"skein/planner"
	"skein/sql/internal/ir"
)

// An Unnest repeats the domain's columns for each element. If the expanded array is one of
// them, the cost is quadratic in its length. So a variable-width value that is read only
// to compute sets is represented in the domain by its SHA-256 digest.

// setSource returns the projection that computes the lists of n, if n is an Unnest with
// no correlation below that projection. It returns nil otherwise.
func setSource(n planner.Node) *planner.Project {
	if u, ok := n.(*planner.Unnest); ok {
		if p, ok := u.Input.(*planner.Project); ok && !Correlated(p.Input) && !readsWorkingTable(p.Input) {
			return p
		}
	}
	return nil
}

// readsOutsideSets reports whether a subtree reads r other than in a setSource.
func readsOutsideSets(n planner.Node, r *outerRef) bool {
	if setSource(n) != nil {
		return false
	}
	return slices.ContainsFunc(planner.NodeExprs(n), func(e planner.Expr) bool {
		return planner.ContainsExpr(e, func(x planner.Expr) bool { return planner.EqualExpr(r, x) })
	}) || slices.ContainsFunc(n.Inputs(), func(in planner.Node) bool { return readsOutsideSets(in, r) })
}

// onlyInSets reports whether the domain holds the digest of r in place of its value.
func onlyInSets(plan planner.Node, r *outerRef) bool {
	return columnar.Width(r.Type()) == 0 && !readsOutsideSets(plan, r)
}

// digestSets replaces each value of the domain that plan reads only to compute sets by its digest. It appends the
// original values to the projection.
func (d *domain) digestSets(plan planner.Node, values *planner.Project) {
	d.digested = make(map[int]int)
	for i, r := range d.refs {
		if onlyInSets(plan, r) {
			d.digested[i] = len(values.Exprs)
			values.Exprs, values.Names = append(values.Exprs, values.Exprs[i]), append(values.Names, r.name)
			values.Exprs[i] = d.key(i, values.Exprs[i])
		}
	}
}

// key returns what column i of the domain holds for a value.
func (d *domain) key(i int, value planner.Expr) planner.Expr {
	if _, ok := d.digested[i]; !ok && i < len(d.refs)-d.identities {
		return value
	}
	return &planner.Call{Func: "value_digest", Args: []planner.Expr{value}, DataType: catalog.Bytea, Null: value.Nullable()}
}

// expand passes the domain through an Unnest, whose lists must be the last columns.
func (d *domain) expand(n *planner.Unnest) (planner.Node, error) {
	below := *d
	if setSource(n) != nil {
		below.node = d.withValues
	}
	in, err := below.carry(n.Input)
	if err != nil {
		return nil, err
	}
	at, k := n.Passed(), len(d.refs)
	p, end := ir.Identity(in), at+n.Lists
	p.Exprs = slices.Concat(p.Exprs[:at], p.Exprs[end:], p.Exprs[at:end])
	p.Names = slices.Concat(p.Names[:at], p.Names[end:], p.Names[at:end])
	return d.pick(n.Over(p), append(interval(0, at), interval(at+k, end+k+1)...), at), nil
}
