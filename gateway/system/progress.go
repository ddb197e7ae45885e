package system

// QueryProgress tells how far a running statement is.
type QueryProgress struct {
	ID, Text string
	// Fraction is the completed part of its scans, or nil if that is unknown.
	Fraction *float64
}

// fillQueryProgress has a row per running statement that the user may see.
func fillQueryProgress(s *State, r *rows) {
	if s.Progress == nil {
		return
	}
	for _, q := range s.Progress() {
		var fraction any
		if q.Fraction != nil {
			fraction = *q.Fraction
		}
		r.row().set("query_id", q.ID).set("statement", q.Text).set("progress", fraction)
	}
}
