package journal

import "skein/catalog"

// Counters are the numbers that only grow.
type Counters struct {
	Version     uint64           `json:"version"`
	NextTable   catalog.TableID  `json:"next_table"`
	NextTablet  catalog.TabletID `json:"next_tablet"`
	NextReplica uint64           `json:"next_replica"`
	NextAnswer  uint64           `json:"next_answer"`
	NextJob     uint64           `json:"next_job,omitempty"` // the last one's id
	NextNode    catalog.NodeID   `json:"next_node,omitempty"`
	NextUser    uint64           `json:"next_user,omitempty"`   // the last one's id
	NextSchema  uint64           `json:"next_schema,omitempty"` // the last one given
	NextLease   uint64           `json:"next_lease,omitempty"`  // the last one given
	NextOutcome uint64           `json:"next_outcome,omitempty"`
	Beats       uint64           `json:"beats,omitempty"`        // heartbeats taken
	LastBackup  int64            `json:"last_backup,omitempty"`  // see metastore.RecordBackup
	NextCommit  uint64           `json:"next_commit,omitempty"`  // the last record's number
	TotalsReset int64            `json:"totals_reset,omitempty"` // see MetaSnapshot.TotalsReset
	// LastTransaction is the last transaction number. It needs the gate compat.TransactionNumbers.
	LastTransaction uint64 `json:"last_transaction,omitempty"`
	// ForgottenOutcome is the greatest Stamp of an evicted outcome.
	ForgottenOutcome uint64 `json:"forgotten_outcome,omitempty"`
	// ForgottenAnswer is the greatest Version of an evicted answer.
	ForgottenAnswer uint64 `json:"forgotten_answer,omitempty"`
	// Timestamp is the commit timestamp of Version. Closed is the greatest CloseCatalog.Until.
	Timestamp uint64 `json:"timestamp,omitempty"`
	Closed    uint64 `json:"closed,omitempty"`
	// HistoryBegan is the first Timestamp that came from a clock.
	HistoryBegan uint64 `json:"history_began,omitempty"`
	// NamesKnownFrom is the end of the last discarded definition. Before then, a name that appears in no history may
	// still have belonged to a table.
	NamesKnownFrom uint64 `json:"names_known_from,omitempty"`
	// Recoveries has the request ids of all Recover commands, separated by spaces.
	Recoveries string `json:"recoveries,omitempty"`
}
