package cluster

import (
	"skein/internal/metastore"
)

// KeepsOrder reports whether reads and writes keep the order of rows, which they do with only one worker.
func (s *Snapshot) KeepsOrder() bool {
	workers := 0
	for i := range s.Meta.Nodes {
		if s.Meta.Nodes[i].State != metastore.NodeRemoved {
			workers++
		}
	}
	return workers == 1
}
