package rewrite

import (
	"context"
	"slices"

	"skein/planner/internal/logical"
)

// measureFiles gives the file sets of a tree with joins the statistics that order those joins.
func measureFiles(ctx context.Context, root logical.Node) (_ logical.Node, err error) {
	if !hasNode(root, isUnmeasured) || !hasNode(root, func(n logical.Node) bool { _, ok := n.(*logical.Join); return ok }) {
		return root, nil
	}
	root = logical.MapNodes(root, func(n logical.Node) logical.Node {
		if err != nil || !isUnmeasured(n) {
			return n
		}
		scan := *n.(*logical.Scan)
		scan.Files, err = scan.Files.Measure(ctx)
		return &scan
	})
	return root, err
}

func isUnmeasured(n logical.Node) bool {
	scan, ok := n.(*logical.Scan)
	return ok && scan.Files != nil && scan.Files.Measure != nil
}

func hasNode(n logical.Node, test func(logical.Node) bool) bool {
	return test(n) || slices.ContainsFunc(n.Inputs(), func(in logical.Node) bool { return hasNode(in, test) })
}

// narrowestReadable returns the output column by which a scan counts its rows.
func narrowestReadable(n *logical.Scan) int {
	var readable []int
	for i, c := range n.Projection {
		if n.Files == nil || !slices.Contains(n.Files.Unreadable, c) {
			readable = append(readable, i)
		}
	}
	if len(readable) == 0 {
		return 0
	}
	return readable[narrowest(logical.SelectFields(logical.OutputFields(n), readable))]
}
