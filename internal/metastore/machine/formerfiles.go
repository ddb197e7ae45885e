package machine

import (
	"skein/internal/base/compat"
	"skein/internal/metastore/definitions"
	"skein/internal/semantics"
)

// recordFormerFiles ends a command that has made a metadata version. before is the cluster's version at its start.
func recordFormerFiles(s *State, before compat.Cluster) {
	if s.nodes.Version().Open(semantics.FirstRecording) && !before.Open(semantics.FirstRecording) {
		definitions.RecordFormerFiles(s.defs, func(id uint64) uint64 { return s.stamps.Get(id).Number })
	}
}
