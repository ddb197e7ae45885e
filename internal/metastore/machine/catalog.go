package machine

import (
	"encoding/json"
	"fmt"
	"slices"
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
	retention := (&metastore.MetaSnapshot{Settings: h.settings}).HistoryRetention(t)
	if h.Archived() { // The history then ends by age, which respects the holds of the chains.
		return max(retention, time.Nanosecond)
	}
	return retention
}

func (h catalogHost) SetSetting(r *metastore.SetSetting) metastore.Answer { return h.setSetting(r) }

func (h catalogHost) Archived() bool { return len(h.CatalogLog.Chains()) > 0 }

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
	f := State{nodes: s.nodes, settings: s.settings, CatalogLog: s.CatalogLog.Fork()}
	f.Journal, f.dropped = s.Fork(), s.dropped.Clone()
	f.jobs, f.defs = s.jobs.Clone(jobHost{&f}), s.defs.Clone(f.Journal, catalogHost{&f})
	f.tables = f.defs.Tables()
	return f.defs
}

// CheckColumnCapacity refuses new columns in a full catalog. Call it before proposing the command. Apply does not
// check this, so that existing log entries replay with their original outcome.
func (s *State) CheckColumnCapacity(r metastore.AlterTable) error {
	has := func(kind metastore.AlterKind) bool {
		return slices.ContainsFunc(r.Actions, func(a metastore.AlterAction) bool { return a.Kind == kind })
	}
	if !has(metastore.AlterAddColumn) && (r.Definition == nil || has(metastore.AlterDropColumn)) {
		return nil
	}
	encoded, err := json.Marshal(r)
	if err != nil {
		return fmt.Errorf("measuring the new columns: %w", err)
	}
	return s.tables.CheckGrowth(len(encoded))
}
