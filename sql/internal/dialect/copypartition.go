package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// copyPartition rewrites
//
//	COPY ... (PARTITION_BY (k, days(ts)))    COPY ... (PARTITION_BY (k, 'days ( ts )'))
//
// The grammar allows no call in an option.
func copyPartition(x *text) {
	for i, t := range x.keywords() {
		if t.word != "partition_by" || !x.opens(t.scope) {
			continue
		}
		outer, before := x.at(t.scope).scope, x.word(t.scope-1)
		if x.opens(outer) || x.word(outer+1) != "copy" || before != "with" && x.word(t.scope-2) != "to" {
			continue
		}
		for name := i + 1; name < x.skip(i+1); name++ {
			if end := x.at(name + 1).closer; end > 0 {
				var words []string
				for k := name; k <= end; k++ {
					words = append(words, x.at(k).Text)
				}
				x.replaceAll(name, end, sqllex.QuoteString(strings.Join(words, " ")))
				name = end
			}
		}
	}
}
