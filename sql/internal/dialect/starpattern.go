package dialect

import "skein/internal/base/sqllex"

// starPattern rewrites a star with LIKE, ILIKE, GLOB or SIMILAR TO:
//
//   - NOT LIKE 'a%'    COLUMNS(lambda c: c NOT LIKE 'a%')
func starPattern(x *text) {
	for i, t := range x.tokens {
		if !x.isStar(i) || x.word(i-1) == "." {
			continue
		}
		operator := i + 1
		if x.word(operator) == "not" {
			operator++
		}
		pattern := operator + 1
		if x.are(operator, "similar", "to") {
			pattern++
		} else if word := x.word(operator); word != "like" && word != "ilike" && word != "glob" {
			continue
		}
		if x.at(pattern).Kind == sqllex.String {
			x.replace(t, "COLUMNS(lambda c: c ")
			x.insertBefore(pattern+1, ")")
		}
	}
}
