package dialect

// listLiteral rewrites
//
//	[a, b]         list_value(a, b)
//	ANY ([a])      ANY (ARRAY[a])
//	x IN [a, b]    x IN (a, b)
func listLiteral(x *text) {
	arrays := map[int]bool{} // the brackets of ARRAY, within which the grammar takes bare ones
	for i, t := range x.tokens {
		if t.word != "[" || x.word(t.closer) != "]" || x.endsOperand(i-1) {
			continue
		}
		switch previous := x.word(i - 1); {
		case previous == "array", arrays[t.scope] && (previous == "[" || previous == ","):
			arrays[i] = true
		case x.word(i+1) == "]":
			x.replaceAll(i, i+1, "list_value()")
		case previous == "in" && x.word(t.closer+1) != "[":
			x.replace(t, "(")
			x.replace(x.at(t.closer), ")")
		case previous == "variadic", x.are(i-2, "any", "("), x.are(i-2, "all", "("): // where the context types the elements
			x.insert(t.Start, "ARRAY")
		default:
			x.replace(t, "list_value(")
			x.replace(x.at(t.closer), ")")
		}
	}
}
