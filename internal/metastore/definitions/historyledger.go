package definitions

import (
	"time"

	"skein/catalog"
	"skein/internal/metastore/historylimit"
	"skein/internal/metastore/tableset"
)

// ledger follows the tables that have history. It is derived from their records, and is empty until Bound needs it.
type ledger struct {
	*historylimit.Ledger
	at    tableset.Cursor
	rules retentionRules
}

// retentionRules is the state outside a table's record on which the class of its history depends.
type retentionRules struct {
	cluster  time.Duration
	archived bool
}

func (h *History) rules() retentionRules {
	return retentionRules{h.host.HistoryRetention(&catalog.Table{}), h.host.Archived()}
}

// candidates ends the history that has a retention of 0, and returns that from which Bound must choose.
func (h *History) candidates() map[historylimit.Class]*historylimit.History {
	if !h.Kept() {
		return h.allCandidates()
	}
	if rules := h.rules(); h.ledger.Ledger == nil || h.ledger.rules != rules {
		h.ledger = ledger{Ledger: historylimit.NewLedger(), rules: rules}
	}
	h.UpdateLedger()
	ids, retired := h.ledger.Unretained()
	if retired { // Discarding a table changes others of its lineage, so the order of the visits matters.
		return h.allCandidates()
	}
	for _, id := range ids {
		h.end(id, h.Now)
	}
	h.UpdateLedger()
	return h.ledger.Excessive(h.Now)
}

// UpdateLedger accounts for the tables that have changed. Call it after each new version, or their old records pile up.
func (h *History) UpdateLedger() {
	if h.ledger.Ledger == nil {
		return
	}
	if h.ledger.rules != h.rules() {
		h.ledger = ledger{}
		return
	}
	lineages := map[catalog.TableID]bool{}
	for _, c := range h.tables.Advance(&h.ledger.at) {
		if c.Was != nil {
			lineages[c.Was.Lineage()] = true
			h.ledger.Put(c.Key, nil)
		}
		if c.Now != nil && (c.Now.History != nil || c.Now.Retired != nil) {
			lineages[c.Now.Lineage()] = true
		}
	}
	for lineage := range lineages {
		owner := h.ownerOf(lineage)
		for _, r := range h.tables.InLineage(lineage) {
			if hasHistory(r) {
				h.ledger.Put(r.Table.ID, h.entryOf(r, owner))
			}
		}
	}
}

// allCandidates is candidates without the ledger. It returns all history.
func (h *History) allCandidates() map[historylimit.Class]*historylimit.History {
	all, owners := map[historylimit.Class]*historylimit.History{}, map[catalog.TableID]string{}
	var ids []catalog.TableID
	for r := range h.tables.All() {
		if !hasHistory(r) {
			continue
		}
		ids = append(ids, r.Table.ID)
		if _, known := owners[r.Lineage()]; !known {
			owners[r.Lineage()] = h.ownerOf(r.Lineage())
		}
	}
	for _, id := range ids {
		r := h.tables.Stored(id)
		if h.host.HistoryRetention(r.Table) == 0 {
			h.end(id, h.Now)
			continue
		}
		e := h.entryOf(r, owners[r.Lineage()])
		if all[e.Class] == nil {
			all[e.Class] = &historylimit.History{}
		}
		p := all[e.Class]
		if e.Table != nil {
			p.Tables = append(p.Tables, *e.Table)
		}
		e.Definitions.Grew = e.Since == h.Now
		if len(e.Definitions.Former) > 0 {
			p.Definitions = append(p.Definitions, e.Definitions)
		}
	}
	return all
}

func hasHistory(r *tableset.Record) bool {
	return r.Retired != nil || len(r.History.OrEmpty().Former) > 0
}

func (h *History) ownerOf(lineage catalog.TableID) string {
	if r := h.tables.Newest(lineage); r != nil {
		return r.Table.ACL.OwnerName()
	}
	return ""
}

func (h *History) entryOf(r *tableset.Record, owner string) *historylimit.Entry {
	t, past := r.Table, r.History.OrEmpty()
	e := &historylimit.Entry{Definitions: historylimit.Definitions{ID: t.ID, Former: past.Former, Bytes: r.HistorySize}, Since: past.Since}
	if h.Kept() {
		e.Class = historylimit.Class{Owner: owner, Retention: h.host.HistoryRetention(t)}
	}
	if r.Retired != nil {
		e.Table = &historylimit.Table{ID: t.ID, Name: t.QualifiedName(), Ended: r.Retired.At, Tablets: len(t.Tablets), Bytes: r.Size + r.RetirementSize}
		if t.Replicas > 1 && h.Kept() {
			e.Table.Tablets *= historylimit.ReplicatedTablet
		}
	}
	return e
}
