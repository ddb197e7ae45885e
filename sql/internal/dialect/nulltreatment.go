package dialect

// nullTreatment rewrites IGNORE NULLS, and RESPECT NULLS likewise:
//
//	f(x) IGNORE NULLS OVER    f(x) FILTER (WHERE DEFAULT) OVER
//	f(x IGNORE NULLS) OVER    f(x) FILTER (WHERE DEFAULT) OVER
//
// The binder recognizes them by the word that the client wrote.
func nullTreatment(x *text) {
	for i, t := range x.keywords() {
		switch {
		case t.word != "ignore" && t.word != "respect":
		case x.word(i-1) == ")" && x.are(i+1, "nulls", "over"):
			x.replace(t, "FILTER (WHERE DEFAULT")
			x.replace(x.at(i+1), ")")
		case x.are(i+1, "nulls", ")", "over"):
			x.replace(t, ") FILTER (WHERE DEFAULT")
			x.replace(x.at(i+1), " ")
		}
	}
}
