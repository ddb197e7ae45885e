package randomsql

import (
	"skein/catalog"
	"skein/internal/base/sqllex"
)

// Write returns a statement that changes some rows of a table. Its effect is not repeatable, because only random()
// can choose among equal rows.
func (g *Generator) Write(t *catalog.Table) string {
	if g.oneIn(2) {
		return g.insertRows(t, 1+g.random.IntN(4), true)
	}
	at := g.random.IntN(len(t.Columns))
	column := sqllex.QuoteName(t.Columns[at].Name)
	return pick(g, "DELETE FROM "+Name(t)+" WHERE random() < 0.4",
		sql("UPDATE %s SET %s = %s WHERE random() < 0.4", Name(t), column, pick(g, g.value(t, at), g.value(t, at), column)),
		sql("INSERT INTO %[1]s OVERRIDING SYSTEM VALUE SELECT * FROM %[1]s LIMIT 2 ON CONFLICT DO NOTHING", Name(t)))
}
