package system

import "skein/catalog"

// ShowsLiveRows reports whether a system table needs a new status of the workers for its row counts.
func ShowsLiveRows(t *catalog.Table) bool {
	return t.Column("n_live_tup") >= 0 || t.Schema == Schema && (t.Name == "duckdb_tables" || t.Name == "pragma_database_size")
}

func fillTableStatistics(s *State, r *rows) {
	for _, t := range selected(s).tables {
		r.row().set("relid", s.RelationOID(t)).set("schemaname", t.Schema).set("relname", t.Name)
		if size, known := s.measure(t); known {
			r.set("n_live_tup", size.rows)
		}
	}
}

func fillTableIO(s *State, r *rows) {
	for _, t := range selected(s).tables {
		r.row().set("relid", s.RelationOID(t)).set("schemaname", t.Schema).set("relname", t.Name)
	}
}

func fillSequenceIO(s *State, r *rows) {
	for _, q := range selected(s).sequences {
		r.row().set("relid", s.sequenceOID(q)).set("schemaname", q.Schema).set("relname", q.Name)
	}
}

func fillIndexStatistics(s *State, r *rows) {
	for _, t := range selected(s).tables {
		for _, x := range s.indexesOf(t) {
			r.row().set("relid", s.RelationOID(t)).set("indexrelid", x.oid).set("schemaname", t.Schema).set("relname", t.Name).
				set("indexrelname", x.Name)
		}
	}
}

// tableSize is what one replica of each tablet of a table holds.
type tableSize struct {
	rows, bytes int64
	indexes     map[string]int64 // bytes by name
}

// measure reports false if no replica of some tablet has answered, or if policies hide rows from the role.
func (s *State) measure(t *catalog.Table) (size tableSize, known bool) {
	if hidesRows(s, t) {
		return size, false
	}
	size.indexes = map[string]int64{}
	for i := range t.Tablets {
		status := s.furthest(&t.Tablets[i])
		if status == nil {
			return size, false
		}
		size.rows, size.bytes = size.rows+int64(status.Rows), size.bytes+int64(status.Bytes)
		for name, bytes := range status.IndexBytes {
			size.indexes[name] += bytes
		}
	}
	return size, true
}

// Sizes returns the bytes of the tables, the indexes and the database by oid, and the bytes of the indexes
// of each. A maintained view includes its state table. Unknown sizes are -1.
func Sizes(s State) (own, indexes map[int64]int64) {
	own, indexes = map[int64]int64{}, map[int64]int64{}
	for _, t := range selected(&s).tables {
		size, known := s.measure(t)
		if state := stateTable(&s, t); state != nil {
			more, also := s.measure(state)
			size.bytes, known = size.bytes+more.bytes, known && also
		}
		add := func(to map[int64]int64, bytes int64, oids ...int64) {
			for _, oid := range oids {
				if !known {
					to[oid] = -1
				} else if to[oid] >= 0 {
					to[oid] += bytes
				}
			}
		}
		add(own, size.bytes, s.RelationOID(t), DatabaseOIDFor(s.PostgreSQL))
		add(indexes, 0, s.RelationOID(t), DatabaseOIDFor(s.PostgreSQL))
		for _, x := range s.indexesOf(t) {
			add(own, size.indexes[x.Name], x.oid)
			add(indexes, size.indexes[x.Name], s.RelationOID(t), DatabaseOIDFor(s.PostgreSQL))
		}
	}
	return own, indexes
}
