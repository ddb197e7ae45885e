package eval

import (
	"skein/internal/exec/scalar"
	"skein/internal/exec/scalar/jsonfn"
)

// batchIndex is what several nodes derive from one column of a batch.
type batchIndex interface {
	// Invalidate must be called before each new batch.
	Invalidate()
}

// ShareIndexes lets evaluators parse each JSON document, and sort the numbers of a PIVOT, once for all of them. The
// caller must run all evaluators, in order, on each batch. An evaluator may be nil.
func ShareIndexes(evaluators ...*Evaluator) {
	byColumn := map[int]batchIndex{}
	for _, e := range evaluators {
		if e == nil {
			continue
		}
		e.indexes = nil
		share := func(column int, empty batchIndex) batchIndex {
			if byColumn[column] == nil {
				byColumn[column], e.indexes = empty, &indexList{empty, e.indexes}
			}
			return byColumn[column]
		}
		for _, n := range *e.nodes {
			switch n := n.(type) {
			case *pathNode:
				n.fused.fn = scalar.Call{Kernel: share(n.column, new(jsonfn.Documents)).(*jsonfn.Documents).Kernel(n.path)}
				n.fused.memo = newMemo(n.fused)
			case *pivotCellNode:
				if c, ok := n.numbers.(*columnNode); ok {
					n.index = share(c.index, new(cellIndex)).(*cellIndex)
				}
			}
		}
	}
}

// indexList links the indexes that an evaluator is the first to read.
type indexList struct {
	index batchIndex
	next  *indexList
}

func (l *indexList) invalidate() {
	for ; l != nil; l = l.next {
		l.index.Invalidate()
	}
}
