package dialect

// structLiteral rewrites
//
//	{'a': x, b: y}    struct_pack("a" => x, "b" => y)
func structLiteral(x *text) {
	for i, t := range x.tokens {
		if x.word(t.scope) != "{" {
			continue
		}
		first := t.scope == i-1
		if first {
			x.replace(x.at(t.scope), "struct_pack(")
		}
		switch {
		case (first || x.word(i-1) == ",") && x.word(i+1) == ":" && !x.endsScope(i):
			x.replace(t, asName(t))
			x.replace(x.at(i+1), " => ")
		case first, x.word(i-1) == ",", t.word == ")": // a syntax error
			x.edits = append(x.edits, Edit{From: t.Start, To: t.Start, Text: "}", Hint: "Write a struct as {'name': value, ...}."})
		case t.word == "}":
			x.replace(t, ")")
		}
	}
}
