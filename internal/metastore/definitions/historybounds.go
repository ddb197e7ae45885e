package definitions

import (
	"fmt"
	"slices"

	"skein/catalog"
	"skein/internal/metastore"
	"skein/internal/metastore/historylimit"
	"skein/sqlstate"
)

// Bound discards the history that a command has added needlessly, or that exceeds the limits. It returns notices of the
// latter.
func (h *History) Bound() (notices []string) {
	all := h.candidates()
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

// checkCapacity refuses a new table once the retired tables approach the size limit of a metadata snapshot.
func (h *History) checkCapacity() *sqlstate.Error {
	size := h.tables.RetiredBytes()
	if size < historylimit.MaxTableBytes || !h.Kept() {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the description of all dropped and replaced tables takes %d MiB, at most %d are possible", size>>20, historylimit.MaxTableBytes>>20).
		WithHint("Run VACUUM on those that are not needed. skein.table_history lists them.")
}
