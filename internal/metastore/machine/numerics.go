package machine

import (
	"skein/internal/base/compat"
	"skein/internal/metastore/definitions"
)

// convertNumerics ends a command that has made a metadata version. before is the cluster's version at its start.
func convertNumerics(s *State, before compat.Cluster) {
	if !s.nodes.Version().Open(compat.Numerics) {
		return
	}
	if !before.Open(compat.Numerics) {
		definitions.ConvertNumerics(s.defs)
	}
	s.lateNumerics.Convert(s.defs)
}
