package dialect

// MapLiteral is the function that stands for MAP {...}. Its arguments are the keys, each followed by its value.
const MapLiteral = "map_literal"

// mapLiteral rewrites
//
//	MAP {k: v, l: w}    map_literal(k, v, l, w)
func mapLiteral(x *text) {
	for i, t := range x.tokens {
		if t.word != "map" || x.word(i+1) != "{" || x.word(x.at(i+1).closer) != "}" {
			continue
		}
		end, colons := x.at(i+1).closer, 0
		x.replaceAll(i, i+1, MapLiteral+"(")
		for at := i + 2; at <= end && end > i+2; at = x.skip(at) {
			switch word := x.word(at); {
			case x.are(at, ":", ":"):
				at++
			case word == ":":
				x.replace(x.at(at), ",")
				colons++
			case word == "," || at == end:
				if start := x.at(at).Start; colons != 1 { // a syntax error
					x.edits = append(x.edits, Edit{From: start, To: start, Text: "]", Hint: "Write a map as MAP {key: value, ...}."})
				}
				colons = 0
			}
		}
		x.replace(x.at(end), ")")
	}
}

// mapType rewrites
//
//	MAP(text, int[])    MAP('key'::text, 'value'::int[])
func mapType(x *text) {
	for i := range x.tokens {
		if !x.isMapType(i) {
			continue
		}
		x.insert(x.at(i+2).Start, "'key'::")
		for at := i + 2; at < x.at(i+1).closer; at = x.skip(at) {
			if x.word(at) == "," {
				x.insert(x.at(at+1).Start, "'value'::")
			}
		}
	}
}

// isMapType reports whether the type MAP(...) begins at a token. After an operator, these tokens are a call. In FROM, they
// are an alias with its columns.
func (x *text) isMapType(i int) bool {
	if !x.are(i, "map", "(") || !isName(x.at(i+2)) {
		return false
	}
	outer := x.at(i).scope - 1
	switch previous := x.word(i - 1); {
	case x.are(i-2, ":", ":"), previous == "as" && (x.word(outer) == "cast" || x.word(outer) == "try_cast"):
		return true
	case x.word(outer) == "map" && (previous == "(" || previous == ","):
		return x.isMapType(outer)
	}
	isColumn := x.word(i-2) == "(" || x.word(i-2) == "," || x.word(i-2) == "column" || x.word(i-2) == "add"
	namesColumn := x.endsOperand(i-1) || isName(x.at(i-1)) && x.word(outer) == "struct"
	return isColumn && namesColumn && (x.at(i).clause != "from" || x.word(outer) == "struct")
}
