package dialect

import "skein/internal/base/sqllex"

// CopyParameter starts the file name that stands for a parameter. Its control character keeps it apart from real names.
const CopyParameter = "\x01$"

// copyPath rewrites the parameter of COPY ... TO $1 or FROM $1 as a string, because the grammar takes nothing else there.
func copyPath(x *text) {
	for i, t := range x.tokens {
		if t.Kind == sqllex.Parameter && !x.opens(t.scope) && x.word(t.scope+1) == "copy" &&
			(x.word(i-1) == "to" || x.word(i-1) == "from") && x.word(i-2) != "distinct" && x.word(i-2) != "similar" {
			x.replace(t, sqllex.QuoteString(CopyParameter+t.Text[1:]))
		}
	}
}
