package dialect

// listLiteral rewrites
//
//	[a, b]         ARRAY[a, b]
//	[]             list_value()
//	x IN [a, b]    x IN (a, b)
func listLiteral(x *text) {
	arrays := map[int]bool{} // the brackets of ARRAY, within which the grammar takes bare ones
	for i, t := range x.tokens {
		if t.word != "[" || x.endsOperand(i-1) {
			continue
		}
		switch previous := x.word(i - 1); {
		case previous == "array", arrays[t.scope] && (previous == "[" || previous == ","):
			arrays[i] = true
		case x.word(i+1) == "]":
			x.replaceAll(i, i+1, "list_value()")
		case previous == "in" && x.word(t.closer) == "]" && x.word(t.closer+1) != "[":
			x.replace(t, "(")
			x.replace(x.at(t.closer), ")")
		default:
			x.insert(t.Start, "ARRAY")
		}
	}
}
