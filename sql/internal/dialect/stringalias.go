package dialect

import "skein/internal/base/sqllex"

// stringAlias rewrites the alias of an output column or of a table:
//
//	SELECT a AS 'b' FROM t AS 'u'    SELECT a AS "b" FROM t AS "u"
func stringAlias(x *text) {
	quoteAfter := func(as int) {
		if alias := x.at(as + 1); x.word(as) == "as" && alias.Kind == sqllex.String && asName(alias) != alias.Text {
			x.replaceNewer(as+1, as+1, asName(alias))
		}
	}
	for i, t := range x.keywords() {
		if t.clause == "select" || t.clause == "returning" {
			quoteAfter(i)
		}
	}
	for i := range x.tables() {
		quoteAfter(x.endOfTable(i))
	}
}
