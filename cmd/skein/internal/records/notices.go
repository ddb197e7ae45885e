package records

import (
	"fmt"
	"slices"
)

// notices collects warnings, each only once.
type notices struct {
	seen    map[[2]string]bool
	pending []string
}

// add adds a constant text about a column, or about none.
func (n *notices) add(column, text string) {
	key := [2]string{column, text}
	if n.seen[key] {
		return
	}
	if n.seen == nil {
		n.seen = map[[2]string]bool{}
	}
	if column != "" {
		text = fmt.Sprintf("column %q %s", column, text)
	}
	n.seen[key], n.pending = true, append(n.pending, text)
}

// retract drops the pending texts about a column. They can be added again.
func (n *notices) retract(column string) {
	for key := range n.seen {
		if at := slices.Index(n.pending, fmt.Sprintf("column %q %s", column, key[1])); key[0] == column && at >= 0 {
			n.pending = slices.Delete(n.pending, at, at+1)
			delete(n.seen, key)
		}
	}
}

func (n *notices) take() (texts []string) {
	texts, n.pending = n.pending, nil
	return texts
}
