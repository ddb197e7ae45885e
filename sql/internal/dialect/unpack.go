package dialect

// Unpack is the function that makes an argument of each column of a COLUMNS.
const Unpack = "unpack"

// unpackedColumns rewrites
//
//	f(*COLUMNS(c))    f(unpack(COLUMNS(c)))
func unpackedColumns(x *text) {
	for i, t := range x.tokens {
		beginsArgument := x.opens(t.scope) && (t.scope == i-1 || x.word(i-1) == ",")
		if beginsArgument && x.are(i, "*", "columns", "(") && x.at(i+2).closer > 0 {
			x.replace(t, Unpack+"(")
			x.insertBefore(x.skip(i+2), ")")
		}
	}
}
