package dialect

// starModifiers rewrites
//
//	x.* EXCLUDE (a, b) REPLACE (e AS c) RENAME d AS f    x.*, (SELECT a, b), (SELECT e AS c), (SELECT d AS f)
//
// The binder recognizes the subqueries by the words that the client wrote.
func starModifiers(x *text) {
	for i := range x.tokens {
		if !x.isStar(i) {
			continue
		}
		at := i + 1
		for _, word := range []string{"exclude", "replace", "rename"} {
			if x.word(at) == word {
				at = x.starModifier(at)
			}
		}
	}
}

// starModifier rewrites the modifier at an index, and returns the index that follows it.
func (x *text) starModifier(i int) int {
	const opening = ", (SELECT ALL "
	end := i + 1
	switch {
	case x.are(end, "(", ")"):
		return i
	case x.word(end) == "(" && x.word(x.skip(end)) != "as":
		x.replaceAll(i, end, opening)
		return x.skip(end)
	case x.word(i) == "exclude":
		if !isAlias(x.at(end)) {
			return i
		}
		for end++; x.word(end) == "." && isName(x.at(end+1)); {
			end += 2
		}
	default:
		for x.word(end) != "as" && x.word(end) != "," && !x.endsList(end) && !x.isStar(end) {
			end = x.skip(end)
		}
		if x.word(end) != "as" || !isName(x.at(end+1)) {
			return i
		}
		end += 2
	}
	x.replace(x.at(i), opening)
	x.insertBefore(end, ")")
	return end
}
