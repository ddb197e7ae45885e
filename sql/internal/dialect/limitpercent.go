package dialect

import "skein/internal/base/sqllex"

// LimitPercent names the function that stands for a percentage in LIMIT.
const LimitPercent = "LIMIT PERCENT"

// limitPercent rewrites
//
//	LIMIT 10%    LIMIT "LIMIT PERCENT"(10)
func limitPercent(x *text) {
	for i := range x.keywords() {
		if x.begunClause(i) != "limit" {
			continue
		}
		unit := x.skip(i + 1)
		if (x.word(unit) == "%" || x.word(unit) == "percent") && x.endsList(unit+1) {
			x.insertBefore(i+1, sqllex.QuoteName(LimitPercent)+"(")
			x.replace(x.at(unit), ")")
		}
	}
}
