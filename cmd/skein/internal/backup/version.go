package backup

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/schema/formerfiles"
	"skein/internal/schema/minversion"
	"skein/internal/semantics"
	"skein/sqlstate"
)

func neededVersion(c *metastore.MetaSnapshot) int {
	return max(minversion.Of(slices.Concat(c.Tables, c.Views), c.Objects), minversion.OfSettings(c.Policy.OrInitial().Settings...))
}

// checkStatedVersion refuses a manifest whose definitions this release would misread.
func checkStatedVersion(version int) error {
	if version > compat.Version {
		return fmt.Errorf("it needs compatibility version %d, and this release has version %d; use a newer release", version, compat.Version)
	}
	return nil
}

// checkTargetVersion refuses definitions that would take the way back to an earlier release from the target of a restore.
// It goes by their own records, because a backup job of an earlier release states no version.
func checkTargetVersion(relations []*catalog.Table, objects []*catalog.Object, target compat.Cluster) error {
	needed := minversion.Of(relations, objects)
	if needed <= target.Active {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInState, "the backup has definitions of compatibility version %d, and the cluster's upgrade is not finalized", needed).
		WithHint("Upgrade the cluster, and run skein admin upgrade finalize.")
}

// withFormerFiles returns a manifest whose queries of release 0.5 record their version, as finalizing its cluster would
// have made them. later has the ids of the definitions that have changed since the catalog's version was read.
func withFormerFiles(m *manifest, later map[uint64]bool, target compat.Cluster) *manifest {
	if hasVersion6(m.Catalog.Compatibility) || !target.Open(semantics.FirstRecording) {
		return m
	}
	relation := func(t *catalog.Table) *catalog.Table {
		if later[uint64(t.ID)] {
			return t
		}
		return formerfiles.Relation(t)
	}
	object := func(o *catalog.Object) *catalog.Object {
		if later[uint64(o.ID)] {
			return o
		}
		return formerfiles.Object(o)
	}
	out, c := *m, *m.Catalog
	c.Tables, c.Views, c.Objects = mapped(c.Tables, relation), mapped(c.Views, relation), mapped(c.Objects, object)
	out.Catalog = &c
	return &out
}
