package system

import (
	"slices"

	"skein/catalog"
)

// statisticsTables are PostgreSQL's views of table statistics. The counters that Skein does not keep are NULL.
var statisticsTables = []table{
	defineIn(ImplicitSchema, "pg_stat_user_tables", fillTableStatistics, tableStatisticsColumns()...),
	defineIn(ImplicitSchema, "pg_stat_all_tables", fillTableStatistics, tableStatisticsColumns()...),
	defineIn(ImplicitSchema, "pg_statio_user_tables", fillTableIO, slices.Concat(numbers("relid"), texts("schemaname relname"),
		numbers("heap_blks_read heap_blks_hit idx_blks_read idx_blks_hit toast_blks_read toast_blks_hit tidx_blks_read tidx_blks_hit"))...),
	defineIn(ImplicitSchema, "pg_stat_user_indexes", fillIndexStatistics, slices.Concat(numbers("relid indexrelid"), texts("schemaname relname indexrelname"),
		numbers("idx_scan"), each("last_idx_scan", moment), numbers("idx_tup_read idx_tup_fetch"))...),
}

func tableStatisticsColumns() []catalog.Column {
	return slices.Concat(numbers("relid"), texts("schemaname relname"), numbers("seq_scan"), each("last_seq_scan", moment),
		numbers("seq_tup_read idx_scan"), each("last_idx_scan", moment),
		numbers("idx_tup_fetch n_tup_ins n_tup_upd n_tup_del n_tup_hot_upd n_tup_newpage_upd n_live_tup n_dead_tup n_mod_since_analyze n_ins_since_vacuum"),
		each("last_vacuum last_autovacuum last_analyze last_autoanalyze", moment), numbers("vacuum_count autovacuum_count analyze_count autoanalyze_count"))
}

// ShowsLiveRows reports whether a system table needs a new status of the workers for its row counts.
func ShowsLiveRows(t *catalog.Table) bool { return t.Column("n_live_tup") >= 0 }

func fillTableStatistics(s *State, r *rows) {
	at := slices.IndexFunc(tableStatisticsColumns(), func(c catalog.Column) bool { return c.Name == "n_live_tup" })
	for _, t := range s.Meta.Tables {
		row := make([]any, at+1)
		row[0], row[1], row[2] = s.RelationOID(t), t.Schema, t.Name
		if size, known := s.measure(t); known {
			row[at] = size.rows
		}
		r.add(row...)
	}
}

func fillTableIO(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		r.add(s.RelationOID(t), t.Schema, t.Name)
	}
}

func fillIndexStatistics(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		for _, x := range s.indexesOf(t) {
			r.add(s.RelationOID(t), x.oid, t.Schema, t.Name, x.Name)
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
// of each. Unknown sizes are -1.
func Sizes(s State) (own, indexes map[int64]int64) {
	own, indexes = map[int64]int64{}, map[int64]int64{}
	for _, t := range s.Meta.Tables {
		size, known := s.measure(t)
		add := func(to map[int64]int64, bytes int64, oids ...int64) {
			for _, oid := range oids {
				if !known {
					to[oid] = -1
				} else if to[oid] >= 0 {
					to[oid] += bytes
				}
			}
		}
		add(own, size.bytes, s.RelationOID(t), databaseOID)
		add(indexes, 0, s.RelationOID(t), databaseOID)
		for _, x := range s.indexesOf(t) {
			add(own, size.indexes[x.Name], x.oid)
			add(indexes, size.indexes[x.Name], s.RelationOID(t), databaseOID)
		}
	}
	return own, indexes
}
