package consensus

import (
	"encoding/json"
	"fmt"
	"slices"

	"skein/sqlstate"
)

// MaxTableBytes is how long the description of all tables may be, as gateways get it, for
// another one to be made. Those that are there still get columns and tablets.
const MaxTableBytes = 32 << 20

// keepTable adds or replaces a table in memory. Its size is that of what it is now, not
// of its record: releases write the same table differently, and all replicas must agree
// on whether there is room.
func (s *metaState) keepTable(r *tableRecord) {
	if encoded, err := json.Marshal(r.Table); err == nil { // else its record cannot be written
		r.size = len(encoded)
	}
	s.tables[r.Table.ID] = r
	if !r.Hidden {
		s.names[tableName{r.Table.Schema, r.Table.Name}] = r.Table.ID
	}
}

// roomForTable refuses another table when gateways could soon not be told of all.
func (s *metaState) roomForTable() *sqlstate.Error {
	size := 0
	for _, r := range s.tables {
		size += r.size
	}
	if size < MaxTableBytes {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "the description of all %d tables takes %d MiB, at most %d are possible", len(s.tables), size>>20, MaxTableBytes>>20).
		WithHint("Drop tables that are not needed, or make them with fewer tablets.")
}

// roomForColumns refuses new columns above twice MaxTableBytes. It runs before the
// proposal, so that entries in existing logs replay with their original outcome.
func (s *MetaSnapshot) roomForColumns(actions []AlterAction) error {
	if !slices.ContainsFunc(actions, func(a AlterAction) bool { return a.Kind == AlterAddColumn }) {
		return nil
	}
	encoded, err := json.Marshal([]any{s.Tables, s.Hidden, actions})
	if err != nil {
		return fmt.Errorf("measuring the table descriptions: %w", err)
	}
	if len(encoded) <= 2*MaxTableBytes {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "with the new column the description of all tables would exceed %d MiB", 2*MaxTableBytes>>20).
		WithHint("Drop tables or columns that are not needed, or use shorter defaults.")
}
