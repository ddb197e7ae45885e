package machine

import (
	"time"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/metastore/definitions"
)

func init() {
	for _, c := range definitions.Commands() {
		flags := remote
		if c.Periodic {
			flags |= periodic
		}
		addCommand(flags, c.NewRequest, func(s *State, r metastore.Request) metastore.Answer { return c.Apply(s.defs, r) })
	}
}

// catalogHost is the state as package definitions sees it.
type catalogHost struct{ *State }

func (h catalogHost) Placement() definitions.Placement { return h.nodes }
func (h catalogHost) Compatibility() compat.Cluster    { return h.nodes.Version() }
func (h catalogHost) RetireTablets(id catalog.TableID) { h.jobs.RetireTable(id) }
func (h catalogHost) Fork() *definitions.Set           { return h.forkCatalog() }

func (h catalogHost) HistoryRetention(t *catalog.Table) time.Duration {
	return (&metastore.MetaSnapshot{Settings: h.settings}).HistoryRetention(t)
}

func (h catalogHost) ReleaseTablets(id catalog.TableID) {
	if h.Now != 0 { // The entries of earlier releases replay as they did.
		h.keepDropped(id)
	}
	for _, tablet := range h.tables.Stored(id).Table.Tablets {
		h.jobs.DropRepair(tablet.ID)
		h.jobs.DropMove(tablet.ID)
	}
	h.jobs.AbortForTable(id)
}

// forkCatalog returns a copy of the catalog whose changes do not affect s. Its host has copies of all
// that catalogHost changes.
func (s *State) forkCatalog() *definitions.Set {
	f := *s
	f.Journal, f.dropped = s.Fork(), s.dropped.Clone()
	f.jobs, f.defs = s.jobs.Clone(jobHost{&f}), s.defs.Clone(f.Journal, catalogHost{&f})
	f.tables = f.defs.Tables()
	return f.defs
}
