package rewrite

import "skein/planner/internal/logical"

// pruneCommons drops the columns of common tables that no scan reads.
func pruneCommons(w *logical.With) logical.Node {
	out := &logical.With{Main: pruneColumns(w.Main), Commons: make([]*logical.Common, len(w.Commons))}
	read := make(map[logical.CommonID][]bool)
	markRead(out.Main, read)
	moved := make(map[logical.CommonID][]int)
	for i := len(w.Commons) - 1; i >= 0; i-- {
		c := *w.Commons[i]
		fields := logical.OutputFields(c.Input)
		need := read[c.ID]
		if need == nil {
			need = make([]bool, len(fields))
		}
		if !anyOf(need) && len(need) > 0 {
			need[narrowest(fields)] = true
		}
		var columns []int
		for k, n := range need {
			if n {
				columns = append(columns, k)
			}
		}
		moved[c.ID] = denseMapping(need)
		c.Input = pruneColumns(withNullability(logical.SelectColumns(c.Input, columns), logical.SelectFields(fields, columns)))
		markRead(c.Input, read)
		out.Commons[i] = &c
	}
	schemas := make(map[logical.CommonID]*logical.Common)
	for _, c := range out.Commons {
		schemas[c.ID] = c
	}
	narrow := func(n logical.Node) logical.Node {
		scan, ok := n.(*logical.CommonScan)
		if !ok {
			return n
		}
		whole := schemas[scan.ID].Scan()
		whole.Name, whole.Columns = scan.Name, logical.RemapColumns(scan.Columns, moved[scan.ID])
		return whole
	}
	for _, c := range out.Commons {
		c.Input = logical.MapNodes(c.Input, narrow)
	}
	out.Main = logical.MapNodes(out.Main, narrow)
	return out
}

// markRead notes which columns of common tables a subtree reads.
func markRead(n logical.Node, read map[logical.CommonID][]bool) {
	if scan, ok := n.(*logical.CommonScan); ok {
		if read[scan.ID] == nil {
			read[scan.ID] = make([]bool, scan.Fields.NumFields())
		}
		for _, c := range scan.Columns {
			read[scan.ID][c] = true
		}
	}
	for _, in := range n.Inputs() {
		markRead(in, read)
	}
}

func pruneCommonScan(n *logical.CommonScan, need []bool) (logical.Node, []int) {
	keep := append([]bool(nil), need...)
	if !anyOf(keep) && len(keep) > 0 {
		keep[narrowest(logical.OutputFields(n))] = true
	}
	out := &logical.CommonScan{ID: n.ID, Name: n.Name, Fields: n.Fields}
	for i, k := range keep {
		if k {
			out.Columns = append(out.Columns, n.Columns[i])
		}
	}
	return out, denseMapping(keep)
}
