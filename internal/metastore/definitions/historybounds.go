package definitions

import (
	"cmp"
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/historylimit"
	"skein/internal/metastore/tableset"
	"skein/sqlstate"
)

// Bound discards the history that a command has added needlessly, or that exceeds the limits. It returns notices of the
// latter.
func (h *History) Bound() (notices []string) {
	all, owners := map[historylimit.Class]*historylimit.History{}, h.lineageOwners()
	for _, id := range h.tables.Matching(func(r *tableset.Record) bool { return r.Retired != nil || len(r.History.OrEmpty().Former) > 0 }) {
		r := h.tables.Stored(id)
		if h.host.HistoryRetention(r.Table) == 0 {
			h.end(id, h.Now)
			continue
		}
		var class historylimit.Class
		if h.Kept() {
			class = historylimit.Class{Owner: owners[r.History.LineageOf(r.Table)], Retention: h.host.HistoryRetention(r.Table)}
		}
		if all[class] == nil {
			all[class] = &historylimit.History{}
		}
		p := all[class]
		if r.Retired != nil {
			tablets := len(r.Table.Tablets)
			if r.Table.Replicas > 1 && h.Kept() {
				tablets *= historylimit.ReplicatedTablet
			}
			p.Tables = append(p.Tables, historylimit.Table{ID: id, Name: r.Table.QualifiedName(), Ended: r.Retired.At, Tablets: tablets, Bytes: r.Size + r.RetirementSize})
		}
		if past := r.History.OrEmpty(); len(past.Former) > 0 {
			p.Definitions = append(p.Definitions, historylimit.Definitions{ID: id, Former: past.Former, Bytes: r.HistorySize, Grew: past.Since == h.Now})
		}
	}
	if !h.Kept() {
		for _, p := range all { // There is at most one.
			for _, end := range slices.Concat(historylimit.Shared.SurplusTables(p.Tables, h.Now), historylimit.Shared.SurplusDefinitions(p.Definitions)) {
				h.end(end.ID, end.Until)
			}
		}
		return nil
	}
	tables, definitions := historylimit.Surplus(all, h.Now)
	for _, end := range definitions {
		if r := h.tables.Stored(end.ID); h.endDefinitions(end.ID, end.Until) {
			notices = NoteEnd(notices, r.Table, end.Until, "its owner has too many former definitions")
		}
	}
	for _, end := range tables {
		if r := h.tables.Stored(end.ID); h.end(end.ID, end.Until) {
			notices = NoteEnd(notices, r.Table, end.Until, "its owner has too many dropped tables; give scratch tables a shorter history_retention")
		}
	}
	return notices
}

// maxEndNotices bounds the tables that one answer names as having lost history.
const maxEndNotices = 20

// NoteEnd adds a notice that a table's history was discarded before its retention ended.
func NoteEnd(notices []string, t *catalog.Table, until uint64, why string) []string {
	switch {
	case len(notices) < maxEndNotices:
		return append(notices, fmt.Sprintf("the history of table %s up to %s has ended early, because %s", t.QualifiedName(), metastore.TimeText(until), why))
	case len(notices) == maxEndNotices:
		return append(notices, "further history has ended early; skein.table_history lists what remains")
	}
	return notices
}

// lineageOwners returns the owner of the newest table of each lineage.
func (h *History) lineageOwners() map[catalog.TableID]string {
	owners, retired := map[catalog.TableID]string{}, h.tables.Retired()
	slices.SortStableFunc(retired, func(a, b *tableset.Record) int { return cmp.Compare(a.Retired.At, b.Retired.At) })
	for _, r := range retired {
		owners[r.History.LineageOf(r.Table)] = r.Table.ACL.OwnerName()
	}
	for r := range h.tables.All() {
		if !r.Hidden {
			owners[r.History.LineageOf(r.Table)] = r.Table.ACL.OwnerName()
		}
	}
	return owners
}

// checkCapacity refuses a new table once the retired tables approach the size limit of a metadata snapshot.
func (h *History) checkCapacity() *sqlstate.Error {
	size := 0
	for r := range h.tables.All() {
		if r.Retired != nil {
			size += r.Size + r.RetirementSize
		}
	}
	if size < historylimit.MaxTableBytes || !h.Kept() {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the description of all dropped and replaced tables takes %d MiB, at most %d are possible", size>>20, historylimit.MaxTableBytes>>20).
		WithHint("Run VACUUM on those that are not needed. skein.table_history lists them.")
}
