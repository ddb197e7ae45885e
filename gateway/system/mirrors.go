package system

var mirroredTables = define("mirrored_tables", fillMirroredTables, texts("table_schema table_name table_id mirror_id")...)

func fillMirroredTables(s *State, r *rows) {
	for _, t := range s.Meta.Tables {
		if t.Mirror != "" {
			r.add(t.Schema, t.Name, decimalText(int64(t.ID)), t.Mirror)
		}
	}
}
