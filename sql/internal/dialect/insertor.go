package dialect

// conflictActions has the clause that stands for each word after INSERT OR.
var conflictActions = map[string]string{
	"ignore":  "ON CONFLICT DO NOTHING",
	"replace": `ON CONFLICT DO UPDATE SET "*" = DEFAULT`,
}

// insertOr rewrites
//
//	INSERT OR IGNORE INTO ...     INSERT INTO ... ON CONFLICT DO NOTHING
//	INSERT OR REPLACE INTO ...    INSERT INTO ... ON CONFLICT DO UPDATE SET "*" = DEFAULT
//
// The binder chooses the key and the columns of a DO UPDATE that the client did not write.
func insertOr(x *text) {
	for i := range x.tokens {
		if !x.are(i, "insert", "or") || x.begunClause(i) == "" || conflictActions[x.word(i+2)] == "" {
			continue
		}
		end := i
		for !x.endsScope(end) && x.begunClause(end) != "returning" && !x.are(end, "on", "conflict") {
			end = x.skip(end)
		}
		x.replaceAll(i+1, i+2, " ")
		x.insertBefore(end, conflictActions[x.word(i+2)])
	}
}
