package records

import "fmt"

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

func (n *notices) take() (texts []string) {
	texts, n.pending = n.pending, nil
	return texts
}
