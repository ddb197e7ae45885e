package rewrite

import "skein/planner/internal/logical"

// pushLimits moves limits below projections, merges adjacent ones and fuses
// them into sorts. A limit that skips rows stays above the sort it bounds.
func pushLimits(n logical.Node) logical.Node {
	if limit, ok := n.(*logical.Limit); ok {
		return pushLimit(pushLimits(limit.Input), limit.Limit, limit.Offset)
	}
	return logical.MapInputs(n, pushLimits)
}

// pushLimit limits in to limit rows (-1: all) after offset ones.
func pushLimit(in logical.Node, limit, offset int64) logical.Node {
	if limit < 0 && offset == 0 {
		return in
	}
	if limit == 0 {
		return emptyOf(in)
	}
	switch in := in.(type) {
	case *logical.Project:
		return logical.NewProject(pushLimit(in.Input, limit, offset), in.Exprs, in.Names)
	case *logical.Barrier:
		return &logical.Barrier{Input: pushLimit(in.Input, limit, offset)}
	case *logical.Union:
		reach := logical.AddLimit(limit, offset)
		if reach < 0 {
			break
		}
		branches := make([]logical.Node, len(in.Branches))
		for i, b := range in.Branches {
			branches[i] = pushLimit(b, reach, 0)
		}
		return &logical.Limit{Input: &logical.Union{Branches: branches}, Limit: limit, Offset: offset}
	case *logical.Limit:
		merged := limit
		if in.Limit >= 0 {
			rest := max(in.Limit-offset, 0)
			if limit < 0 || rest < limit {
				merged = rest
			}
		}
		skip := logical.AddLimit(in.Offset, offset)
		return pushLimit(in.Input, merged, skip)
	case *logical.Sort:
		reach := logical.AddLimit(limit, offset)
		if reach < 0 || (in.Limit >= 0 && in.Limit < reach) {
			reach = in.Limit
		}
		sort := &logical.Sort{Input: in.Input, Keys: in.Keys, Limit: reach}
		if offset == 0 {
			return sort
		}
		return &logical.Limit{Input: sort, Limit: limit, Offset: offset}
	}
	return &logical.Limit{Input: in, Limit: limit, Offset: offset}
}
