package machine

import (
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore/definitions"
)

// convertNumerics ends a command that has made a metadata version. before is the cluster's version at its start.
// After a restart it visits all tables, with the same outcome, because the others are converted already.
func convertNumerics(s *State, before compat.Cluster) {
	if !s.nodes.Version().Open(compat.Numerics) {
		return
	}
	if !before.Open(compat.Numerics) {
		definitions.ConvertNumerics(s.defs)
	}
	var changed []catalog.TableID
	for _, c := range s.tables.Advance(&s.converted) {
		if c.Now != nil {
			changed = append(changed, c.Key)
		}
	}
	slices.Sort(changed)
	for _, id := range changed {
		definitions.ConvertLateNumerics(s.defs, s.tables.Stored(id))
	}
}
