package dialect

// tryCast rewrites
//
//	TRY_CAST(x AS t)    try_cast(CAST(x AS t))
func tryCast(x *text) {
	done := map[int]bool{} // the calls whose AS has been seen, or that hold a query
	for _, t := range x.keywords() {
		if !x.are(t.scope-1, "try_cast", "(") || done[t.scope] {
			continue
		}
		done[t.scope] = t.word == "as" || t.word == "select"
		if open := x.at(t.scope); t.word == "as" {
			x.insert(open.End(), "CAST(")
			if open.closer > 0 {
				x.insert(x.at(open.closer).Start, ")")
			}
		}
	}
}
