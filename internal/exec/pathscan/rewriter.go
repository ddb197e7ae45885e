package pathscan

import (
	"slices"

	"skein/catalog"
	"skein/internal/types/docpath"
	"skein/planner"
)

// Past these bounds, expressions read the document or a larger part of it. Each path has buffers in each part of a scan.
const (
	maxPaths = 1024 // of one scan
	maxTests = 32   // keys or comparisons of one call
	maxDepth = 16   // keys of one path
)

// rewriter restates expressions over the planned columns of a scan, followed by paths.
type rewriter struct {
	scan  *planner.TabletScan
	paths []docpath.Path
	// truths has a cheaper form of some restated conditions. It is true in the same rows, but may swap false and NULL.
	truths map[planner.Expr]planner.Expr
	bounds map[planner.Expr]bound
}

func newRewriter(scan *planner.TabletScan) *rewriter {
	return &rewriter{scan: scan, truths: map[planner.Expr]planner.Expr{}, bounds: map[planner.Expr]bound{}}
}

// value returns an equivalent of e.
func (r *rewriter) value(e planner.Expr) planner.Expr {
	if _, isColumn := e.(*planner.Column); isColumn || len(r.paths) >= maxPaths {
		return e
	}
	for _, restate := range [...]func(planner.Expr) planner.Expr{r.cast, r.extracted, r.test, r.query} {
		if restated := restate(e); restated != nil {
			return restated
		}
	}
	e = rebuilt(e, r.value)
	if c, ok := e.(*planner.Case); ok {
		for i, w := range c.Whens {
			c.Whens[i].Cond = r.condition(w.Cond)
		}
	}
	return e
}

// place is a value within the documents of a scanned column.
type place struct {
	document *planner.Column
	keys     []string
}

func (p place) child(keys ...string) place { return place{p.document, slices.Concat(p.keys, keys)} }

// placeOf recognizes a jsonb column, and the members that constant keys extract from it.
func (r *rewriter) placeOf(e planner.Expr) (place, bool) {
	if e.Type() != catalog.JSONB {
		return place{}, false
	}
	if c, ok := e.(*planner.Column); ok {
		return place{document: c}, true
	}
	if x := r.accessorOf(e); x != nil && x.direct == docpath.Any {
		return x.end(), true
	}
	return place{}, false
}

// column returns the values of some kinds at a place.
func (r *rewriter) column(at place, kinds docpath.Kinds, form docpath.Form) planner.Expr {
	if len(at.keys) == 0 && kinds == docpath.Any && form == docpath.AsJSON {
		return at.document
	}
	path := docpath.Path{Column: r.scan.Projection[at.document.Index], Keys: at.keys, Kinds: kinds, As: form}
	i := slices.IndexFunc(r.paths, func(p docpath.Path) bool {
		return p.Column == path.Column && p.Kinds == kinds && p.As == form && slices.Equal(p.Keys, path.Keys)
	})
	if i < 0 {
		i, r.paths = len(r.paths), append(r.paths, path)
	}
	return &planner.Column{Index: len(r.scan.Projection) + i, Name: at.document.Name, DataType: path.Type(), Null: true}
}

// has returns the condition, never NULL, that a place has a value of some kinds.
func (r *rewriter) has(at place, kinds docpath.Kinds) planner.Expr {
	return notNull(r.column(at, kinds, docpath.AsPresence))
}

// lacks is the opposite of has.
func (r *rewriter) lacks(at place, kinds docpath.Kinds) planner.Expr {
	return boolean("is null", r.column(at, kinds, docpath.AsPresence))
}
