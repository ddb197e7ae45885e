package dialect

// byName rewrites
//
//	a UNION [ALL] BY NAME b    a UNION ALL SELECT DEFAULT UNION [ALL] b
//
// The parser removes the added operand from the tree.
func byName(x *text) {
	for i, t := range x.keywords() {
		by := i + 1
		if x.word(by) == "all" || x.word(by) == "distinct" {
			by++
		}
		if t.word == "union" && x.are(by, "by", "name") {
			x.insert(t.Start, "UNION ALL SELECT DEFAULT ")
			x.replaceAll(by, by+1, " ")
		}
	}
}
