package postgres

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// accessGenerator makes the statements of TestRandomAccess.
type accessGenerator struct{ *rand.Rand }

func (g accessGenerator) pick(texts ...string) string { return texts[g.IntN(len(texts))] }

// expand chooses among the alternatives of each {x|y}, and replaces # by a digit and @ by an id.
func (g accessGenerator) expand(text string) string {
	for open := strings.LastIndex(text, "{"); open >= 0; open = strings.LastIndex(text, "{") {
		end := open + strings.Index(text[open:], "}")
		text = text[:open] + g.pick(strings.Split(text[open+1:end], "|")...) + text[end+1:]
	}
	for strings.ContainsAny(text, "#@") {
		text = strings.Replace(strings.Replace(text, "#", fmt.Sprint(g.IntN(10)), 1), "@", fmt.Sprint(1+g.IntN(24)), 1)
	}
	return text
}

const (
	anyOwner  = "{'ann'|'bo'|'boss'|current_user|NULL}"
	anyRow    = anyOwner + ", {0|1|2}, {#|#|#|NULL}"
	anyRole   = "{ann|bo|staff|boss|PUBLIC}"
	anyColumn = "{id|who|grp|amount}"
)

var accessTables = []string{"CREATE TABLE a (id int PRIMARY KEY, who text, grp int, amount int)", "CREATE TABLE b (id int, who text, grp int, amount int)"}

// setup returns what follows accessTables.
func (g accessGenerator) setup() []string {
	texts := []string{
		"CREATE FUNCTION total(g int) RETURNS bigint STABLE LANGUAGE sql AS 'SELECT count(*) FROM b WHERE grp = g'",
		"CREATE FUNCTION members(g int) RETURNS TABLE (id int, who text) STABLE LANGUAGE sql AS 'SELECT id, who FROM a WHERE grp = g'",
		"CREATE FUNCTION all_of(g int) RETURNS SETOF a STABLE SECURITY DEFINER LANGUAGE sql AS 'SELECT * FROM a WHERE grp = g OR who = current_user'",
		"CREATE FUNCTION amount_of(n int) RETURNS int STABLE SECURITY DEFINER RETURN (SELECT max(amount) FROM b WHERE id = n)",
		"CREATE FUNCTION summary(g int) RETURNS text STABLE SECURITY DEFINER RETURN concat(current_user, total(g))",
		// Policies call these two. Their owner has BYPASSRLS, so they do not recurse.
		"CREATE FUNCTION groups_of(name text) RETURNS SETOF int STABLE SECURITY DEFINER LANGUAGE sql AS 'SELECT grp FROM a WHERE who = name AND id < 6'",
		"CREATE FUNCTION is_rich(n int) RETURNS bool STABLE SECURITY DEFINER RETURN EXISTS (SELECT FROM a WHERE id = n AND amount > 3)",
		"ALTER FUNCTION groups_of OWNER TO cy", "ALTER FUNCTION is_rich OWNER TO cy",
		"ALTER FUNCTION all_of OWNER TO {boss|ann}", "ALTER FUNCTION amount_of OWNER TO {boss|cy}", "ALTER FUNCTION summary OWNER TO {boss|ann|cy}",
		"ALTER TABLE a ALTER grp SET DEFAULT current_setting('app.grp')::int, ALTER amount SET DEFAULT amount_of(3)",
		"ALTER TABLE b ALTER grp SET DEFAULT current_setting('app.grp')::int, ALTER who SET DEFAULT current_user",
		"CREATE VIEW plain AS SELECT * FROM a WHERE grp < 2",
		"CREATE VIEW barrier WITH (security_barrier) AS SELECT * FROM a WHERE amount > 3 OR who = current_user",
		"CREATE VIEW invoker WITH (security_invoker) AS SELECT * FROM a WHERE id > 2",
		"CREATE VIEW nested AS SELECT i.id, b.who, i.grp, b.amount FROM invoker i JOIN b USING (id)",
	}
	for _, table := range []string{"a", "b"} {
		var rows []string
		for id := 1; id <= 16; id++ {
			rows = append(rows, fmt.Sprintf("(%d, {'ann'|'bo'|'boss'|'ann'|'bo'|NULL}, {0|1|2}, {#|#|#|NULL})", id))
		}
		texts = append(texts, "INSERT INTO "+table+" VALUES "+strings.Join(rows, ", "),
			"ALTER TABLE "+table+" OWNER TO boss", "ALTER TABLE "+table+" ENABLE ROW LEVEL SECURITY", "GRANT ALL ON "+table+" TO staff, cy",
			"GRANT {ALL|ALL|SELECT (id, who, grp), INSERT (id, who), UPDATE (amount), DELETE} ON "+table+" TO bo",
			"CREATE POLICY first ON "+table+" USING ("+g.condition(table)+" OR "+g.condition(table)+")")
	}
	for _, view := range []string{"plain", "barrier", "invoker", "nested"} {
		texts = append(texts, "ALTER VIEW "+view+" OWNER TO {boss|ann|cy}", "GRANT SELECT ON "+view+" TO PUBLIC")
	}
	for i := range texts {
		texts[i] = g.expand(texts[i])
	}
	return texts
}

// condition returns one for a policy of a table. It cannot fail.
func (g accessGenerator) condition(table string) string {
	switch other := map[string]string{"a": "b", "b": "{b|b|b|b|b|a}"}[table]; {
	case table == "a" && g.IntN(4) == 0, g.IntN(40) == 0:
		return "{id IN (SELECT id FROM " + other + " WHERE grp <> 1)|{|NOT }EXISTS (SELECT FROM " + other + " o WHERE o.id = " + table + ".id + 1 AND o.who = current_user)|grp <= (SELECT max(grp) FROM " + other + ")}"
	case g.IntN(6) == 0:
		return "{grp IN (SELECT groups_of(current_user))|{|NOT }is_rich(id{| + 1})}"
	case g.IntN(5) == 0:
		return "(" + g.condition(table) + " {AND|OR} " + g.condition(table) + ")"
	}
	return "{who = current_user|who = current_user|amount {<|>} #|grp = current_setting('app.grp')::int|grp <> {0|1|2}|id % 3 <> 0|who IS NOT NULL|upper(who) LIKE 'B%'|pg_has_role('staff', '{member|usage}')|true}"
}

func (g accessGenerator) definition() string {
	table := g.pick("a", "a", "b")
	using, check := " USING ("+g.condition(table)+")", " WITH CHECK ("+g.condition(table)+")"
	to := "{|| TO " + anyRole + "}"
	policy := "CREATE POLICY p# ON " + table + "{||| AS RESTRICTIVE}"
	return g.expand(g.pick(
		policy+to+using+"{|"+check+"}",
		policy+" FOR {SELECT|DELETE}"+to+using,
		policy+" FOR INSERT"+to+check,
		policy+" FOR UPDATE"+to+"{"+using+"|"+check+"|"+using+check+"}",
		"ALTER POLICY {first|p#} ON "+table+"{"+using+"|"+check+"| TO "+anyRole+"}",
		"DROP POLICY IF EXISTS p# ON "+table,
		"ALTER TABLE "+table+" {ENABLE|ENABLE|DISABLE|FORCE|FORCE|NO FORCE} ROW LEVEL SECURITY",
		"GRANT {SELECT|UPDATE|INSERT} ("+anyColumn+", "+anyColumn+") ON "+table+" TO "+anyRole,
		"{REVOKE {SELECT|UPDATE|INSERT}{| ("+anyColumn+")} ON "+table+" FROM {bo|staff}|GRANT ALL ON "+table+" TO {bo|staff}}",
		// From PostgreSQL 16 on, the attribute applies only to later grants.
		"REVOKE staff, boss FROM bo; ALTER ROLE bo {|NO}INHERIT; GRANT {staff|staff|boss} TO bo",
		"ALTER FUNCTION {all_of|summary} {SECURITY {DEFINER|INVOKER}|OWNER TO {boss|ann|cy}}",
		"{REVOKE ALL ON FUNCTION summary FROM PUBLIC|GRANT ALL ON FUNCTION summary TO "+anyRole+"}",
		"{GRANT staff TO bo|REVOKE staff FROM bo|ALTER VIEW {plain|barrier|nested} OWNER TO {boss|ann|bo|cy}}",
	))
}

// filter returns a user's condition on the relation with an alias. If the relation has a hidden row, it may
// fail on that row, and on no other.
func (g accessGenerator) filter(alias, relation string, hidden map[string]int) string {
	text := "{$.id = @|$.id IN (@, @, @)|$.id {<|>} @|$.amount {<|>|<>} #|$.who = " + anyOwner + "|$.grp = {0|1|2}|$.amount IS NULL|true}"
	if id, ok := hidden[relation]; ok && g.IntN(3) > 0 {
		text = fmt.Sprintf("{%[1]s {AND|OR} ||$.id = %[2]d AND }{100 / ($.id - %[2]d) <> 0|(CASE WHEN $.id = %[2]d THEN concat('x', $.id) ELSE '1' END)::int = 1}", text, id)
	}
	return "(" + strings.ReplaceAll(text, "$", alias) + ")"
}

func (g accessGenerator) query(hidden map[string]int) string {
	relations := []string{"a", "a", "a", "b", "b", "plain", "barrier", "invoker", "nested"}
	x, y, table := g.pick(relations...), g.pick(relations...), g.pick("a", "b")
	fx, fy, key := g.filter("x", x, hidden), g.filter("y", y, hidden), "x.id"
	if id, ok := hidden[x]; ok {
		key = fmt.Sprintf("x.id{| + 0 * (100 / (x.id - %d))}", id)
	}
	x, y = x+" x", y+" y"
	return g.expand(g.pick(
		"SELECT {*|x.id|x.id, x."+anyColumn+"|row_to_json(x)::text} FROM "+x+" WHERE "+fx,
		"SELECT {count(*)|count(*), min(id), max(id)|sum(amount)|count(DISTINCT who)} FROM "+x+"{| WHERE "+fx+"}",
		"SELECT grp, count(*), max("+key+") FROM "+x+" GROUP BY 1{| HAVING count(*) > 1}",
		"SELECT x.id, y."+anyColumn+" FROM "+x+" {|LEFT |RIGHT |FULL }JOIN "+y+" ON "+key+" = y.id",
		"SELECT x.id, y.id FROM "+x+" {|LEFT }JOIN "+y+" ON x.{id|grp} = y.{id|grp} AND "+fy+" WHERE "+fx,
		"SELECT count(*) FROM "+x+" JOIN "+y+" USING ("+anyColumn+")",
		"SELECT x.id FROM "+x+" WHERE "+key+" {|NOT }IN (SELECT y.{id|amount} FROM "+y+" WHERE "+fy+")",
		"SELECT x.id FROM "+x+" WHERE {|NOT }EXISTS (SELECT FROM "+y+" WHERE y.grp = x.grp AND y.id > x.id AND "+fy+")",
		"SELECT x.id, (SELECT count(*) FROM "+y+" WHERE y.who = x.who AND "+fy+") FROM "+x,
		"SELECT x.id FROM "+x+" WHERE "+fx+" {UNION|UNION ALL|EXCEPT|INTERSECT} SELECT y.id FROM "+y,
		"SELECT x.id FROM "+x+" ORDER BY "+key+"{| DESC} LIMIT 3",
		"SELECT x.id, rank() OVER (PARTITION BY grp ORDER BY "+key+") FROM "+x,
		"SELECT * FROM (WITH c AS (SELECT id, grp FROM "+x+") SELECT l.id, count(*) FROM c l JOIN c r USING (grp) GROUP BY 1) s",
		"SELECT summary({0|1|2}), pg_has_role('staff', 'usage'), pg_has_role('boss', 'member')",
		"SELECT x.* FROM all_of(1) x WHERE "+g.filter("x", "all_of(1)", hidden),
		"SELECT x.id, {amount_of|is_rich}("+key+") FROM "+x+"{| WHERE amount_of(x.id + 1) > #| WHERE is_rich(x.id)}",
		"SELECT n, y.id FROM generate_series(0, 3) n {|LEFT }JOIN LATERAL all_of(n) y ON y.amount > #",
		"SELECT x.id, (SELECT count(*) FROM "+y+" WHERE y.grp = x.grp AND is_rich(y.id)) FROM "+x,
		"SELECT {total({0|1|2})|(SELECT max(id) FROM members({0|1|2}))}",
		"SELECT x.id FROM "+table+" x WHERE "+g.filter("x", table, hidden)+" FOR {UPDATE|SHARE}",
	))
}

// write returns a change. Its ON CONFLICT has no condition on the stored row: PostgreSQL tests that on a hidden row, and Skein refuses.
func (g accessGenerator) write(hidden map[string]int) string {
	table := g.pick("a", "a", "b")
	other := map[string]string{"a": "b", "b": "a"}[table]
	fx, fy := g.filter("x", table, hidden), g.filter("y", other, hidden)
	const (
		returning = "{||| RETURNING 1| RETURNING x.id| RETURNING x.*}"
		set       = " SET {amount = #|grp = DEFAULT, amount = DEFAULT|amount = x.amount + 1|who = " + anyOwner + "|grp = {0|1|2}, amount = #}"
	)
	return g.expand(g.pick(
		"INSERT INTO "+table+" AS x {VALUES (@, "+anyRow+")|(id, who) VALUES (@, "+anyOwner+")}"+returning,
		"INSERT INTO "+table+" AS x SELECT max(y.id) + 2#, current_user, y.grp, # FROM "+other+" y WHERE "+fy+" GROUP BY y.grp ORDER BY 1, 3 LIMIT 1"+returning,
		"INSERT INTO a AS x VALUES (@, "+anyRow+") ON CONFLICT {DO NOTHING|(id) DO NOTHING|(id) DO UPDATE{"+set+"| SET amount = excluded.amount}{| WHERE excluded.amount > #}}"+returning,
		"UPDATE "+table+" x"+set+"{| WHERE "+fx+"| WHERE "+fx+"}"+returning,
		"UPDATE "+table+" x"+set+" FROM "+other+" y WHERE x.id = y.id AND "+fx+" AND "+fy+returning,
		"DELETE FROM "+table+" x WHERE x.id > 1# AND "+fx+returning,
		"DELETE FROM "+table+" x USING "+other+" y WHERE x.id = y.id AND y.id = @ AND "+fy+returning,
		"WITH gone AS (DELETE FROM "+table+" x WHERE x.id = @ RETURNING x.id) SELECT count(*) FROM gone",
		"MERGE INTO "+table+" x USING {(VALUES (@)) y (id)|(SELECT DISTINCT id FROM "+other+" y WHERE id % 5 = 1 AND "+fy+") y} ON x.id = y.id"+
			"{| WHEN MATCHED AND x.amount > # THEN {DELETE|DO NOTHING}} WHEN MATCHED THEN UPDATE"+set+
			"{| WHEN NOT MATCHED THEN INSERT VALUES (y.id, "+anyRow+")}",
	))
}
