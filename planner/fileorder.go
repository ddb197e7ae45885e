package planner

import (
	"slices"

	"skein/planner/internal/logical"
)

// fileOrder decides which scans may spread the ranges of a text file over the workers. A cluster promises no order, but a file
// that one worker reads arrives in its own. Programs rely on that for previews, row numbers and serial keys, so a scan whose
// order can show reads each file whole.
type fileOrder struct {
	demand  rowOrder
	ordered map[*FileSet]bool
	// concatenated is set if the result is a filtered scan, whose fragments the coordinator returns one after the other.
	concatenated bool
}

// newFileOrder examines a tree. to and inOrder are as for distribute.
func newFileOrder(root logical.Node, to *WriteTarget, inOrder bool) *fileOrder {
	if !scansDividedFiles(root) {
		return nil
	}
	o := &fileOrder{ordered: map[*FileSet]bool{}}
	o.demand = rowOrder{enabled: true, commons: map[logical.CommonID]bool{}, scalars: map[logical.CommonID]bool{}}
	if to != nil { // Several tablets mix the rows anyway.
		oneTablet := len(to.Tablets) == 1 && to.Tablets[0].ID != NewTablet
		inOrder = to.KeepsFirst || inOrder && oneTablet
	}
	o.concatenated = to == nil && inOrder && isFilteredScan(root, false) && !NeedsSession(root)
	if !o.concatenated {
		o.mark(root, inOrder)
	}
	return o
}

func scansDividedFiles(n logical.Node) bool {
	if scan, ok := n.(*logical.Scan); ok {
		return scan.Files != nil && len(scan.Files.Divided) > 0
	}
	return slices.ContainsFunc(n.Inputs(), scansDividedFiles)
}

// isFilteredScan reports whether a tree only filters and projects one file. Without a filter, the later fragments would
// just wait for the client.
func isFilteredScan(n logical.Node, filtered bool) bool {
	switch n := n.(type) {
	case *logical.Project:
		return isFilteredScan(n.Input, filtered)
	case *logical.Filter:
		return isFilteredScan(n.Input, true)
	case *logical.Scan:
		return len(n.Files.Files) == 1 && (filtered || n.Filter != nil)
	}
	return false
}

// mark finds the file sets whose order can show. wanted says whether that of n's rows can.
func (o *fileOrder) mark(n logical.Node, wanted bool) {
	below := o.demand.below(n, wanted) || callsSession(logical.NodeExprs(n)...)
	switch n := n.(type) {
	case *logical.Scan:
		o.ordered[n.Files] = o.ordered[n.Files] || below
	case *logical.CommonScan:
		o.demand.commons[n.ID] = below || wanted
	case *logical.With:
		for _, c := range n.Commons {
			o.demand.scalars[c.ID] = o.demand.isScalar(c.Input)
		}
		o.mark(n.Main, wanted)
		for _, c := range slices.Backward(n.Commons) {
			o.mark(c.Input, o.demand.commons[c.ID])
		}
		return
	case *logical.Join:
		streamed, _ := o.demand.streamedSide(n, wanted)
		o.mark(n.Left, streamed == logical.BuildLeft)
		o.mark(n.Right, streamed == logical.BuildRight)
		return
	case *logical.Window:
		below = len(n.OrderBy) == 0
	case *logical.Aggregate:
		below = slices.ContainsFunc(n.Calls, logical.ShowsRowOrder)
	}
	for _, in := range n.Inputs() {
		o.mark(in, below)
	}
}

// concatenates reports whether each fragment of the scan must keep the order of its ranges.
func (o *fileOrder) concatenates() bool { return o != nil && o.concatenated }

// shows reports whether the order of a set's rows can show.
func (o *fileOrder) shows(set *FileSet) bool { return o != nil && o.ordered[set] }

// joinRanges gives each divided file one part.
func joinRanges(set *FileSet, files []File) {
	for i, f := range files {
		if set.Divided[f.URL] {
			whole := FilePart{Bytes: f.Size}
			for _, part := range f.Parts {
				whole.Rows += part.Rows
			}
			files[i].Parts = []FilePart{whole}
		}
	}
}

// gatherResult brings the rows of a whole query to the coordinator.
func (p *distributor) gatherResult(s *stage) *stage {
	if !p.fileOrder.concatenates() || len(s.producers) == 1 {
		return p.graph.gather(s)
	}
	shares := make([]*stage, len(s.producers))
	for i, b := range s.producers {
		shares[i] = p.graph.gather(&stage{producers: []*fragmentBuilder{b}, schema: s.schema, est: s.est.Limit(int64(b.EstimatedRows), 0)})
	}
	return fuseInOrder(shares, s.schema)
}
