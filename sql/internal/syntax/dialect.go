package syntax

// Dialect has the settings under which a text follows DuckDB where that differs from PostgreSQL.
type Dialect struct {
	// FloatDivision makes / divide all numbers as floats.
	FloatDivision bool
	// PreserveNames keeps the names of columns as they are written, and lets quoted names match in any case.
	PreserveNames bool
	// DuckDB gives DuckDB's meaning to the other forms that both systems accept.
	DuckDB bool
}

// DividesAsFloats reports whether the text has FloatDivision. Call it only where the answer changes the meaning,
// because each call makes a definition store the setting.
func (r *Reporter) DividesAsFloats() bool {
	r.Notes.Dialect.FloatDivision = r.Dialect.FloatDivision
	return r.Dialect.FloatDivision
}

// PreservesNames is like DividesAsFloats, for PreserveNames.
func (r *Reporter) PreservesNames() bool {
	r.Notes.Dialect.PreserveNames = r.Dialect.PreserveNames
	return r.Dialect.PreserveNames
}

// FollowsDuckDB is like DividesAsFloats, for DuckDB.
func (r *Reporter) FollowsDuckDB() bool {
	r.Notes.Dialect.DuckDB = r.Dialect.DuckDB
	return r.Dialect.DuckDB
}
