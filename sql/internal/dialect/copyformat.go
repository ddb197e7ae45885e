package dialect

// copyFormat rewrites
//
//	COPY ... (FORMAT json)    COPY ... ("format" json)
//
// The grammar takes FORMAT JSON for a clause of the JSON functions.
func copyFormat(x *text) {
	for i, t := range x.keywords() {
		if !x.are(i, "format", "json") || !x.opens(t.scope) {
			continue
		}
		if outer := x.at(t.scope).scope; !x.opens(outer) && x.word(outer+1) == "copy" {
			x.replace(t, `"format"`)
		}
	}
}
