package postgres

import "testing"

func TestDefinitionTexts(t *testing.T) {
	t.Parallel()
	s := start(t)
	c := s.connect(t)
	mustExec(t, c, "CREATE SCHEMA other", "CREATE TABLE other.t (a int)", "CREATE FUNCTION other.f() RETURNS int RETURN 1",
		"CREATE TABLE t (id serial PRIMARY KEY, up int REFERENCES t CHECK (up > 0), grid varchar(3)[][] DEFAULT '{{a}}', s struct(a integer))",
		"CREATE VIEW v AS SELECT id, other.f() FROM t")

	t.Run("names follow the search path", func(t *testing.T) {
		const texts = `SELECT pg_get_viewdef('public.' || 'v'), (SELECT pg_get_constraintdef(oid) FROM pg_constraint WHERE contype = 'f'),
			(SELECT pg_get_expr(adbin, adrelid) FROM pg_attrdef WHERE adnum = 1), pg_function_is_visible('other.f()'::regprocedure)`
		c := s.connect(t)
		expectRows(t, c, texts, " SELECT id, other.f() FROM t;|FOREIGN KEY (up) REFERENCES t(id)|nextval('t_id_seq'::regclass)|f")
		mustExec(t, c, "SET search_path = other, public")
		expectRows(t, c, texts, " SELECT id, other.f() FROM public.t;|FOREIGN KEY (up) REFERENCES public.t(id)|nextval('t_id_seq'::regclass)|t")
		mustExec(t, c, "SET search_path = ''")
		expectRows(t, c, texts, " SELECT id, other.f() FROM public.t;|FOREIGN KEY (up) REFERENCES public.t(id)|nextval('public.t_id_seq'::regclass)|f")
	})
	t.Run("forms", func(t *testing.T) {
		expectRows(t, c, "SELECT pg_get_constraintdef(oid), pg_get_constraintdef(oid, true) FROM pg_constraint WHERE contype = 'c'", "CHECK ((up > 0))|CHECK (up > 0)")
		expectRows(t, c, "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = 't'::regclass AND attnum > 2 ORDER BY attnum",
			"character varying(3)[][]", "struct('a integer')")
		expectRows(t, c, "SELECT format_type(1700, 655366), format_type(1185, 3), format_type(2249, -1), format_type(23, NULL), format_type(NULL, 1)",
			"numeric(10,2)|timestamp(3) with time zone[]|record|integer|NULL")
		expectRows(t, c, "SELECT pg_get_ruledef(oid) FROM pg_rewrite", `CREATE RULE "_RETURN" AS ON SELECT TO v DO INSTEAD  SELECT id, other.f() FROM t;`)
		expectRows(t, c, "SELECT typinput = 'array_in(cstring,oid,integer)'::regprocedure FROM pg_type WHERE oid IN (23, 1007) ORDER BY oid", "f", "t")
		expectRows(t, c, "SELECT count(*) FROM pg_stat_activity WHERE pid = pg_backend_pid()", "1")
	})
	t.Run("a read-only snapshot has one catalog", func(t *testing.T) {
		const columns = "SELECT attname, atttypid FROM pg_attribute JOIN pg_class c ON c.oid = attrelid WHERE relname = 'altered'"
		reader := s.connect(t)
		mustExec(t, c, "CREATE TABLE altered (a int)")
		mustExec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", columns)
		mustExec(t, c, "ALTER TABLE altered ALTER a TYPE text", "INSERT INTO t DEFAULT VALUES")
		expectRows(t, reader, columns, "a|23")
		expectRows(t, reader, "SELECT count(*) FROM t", "0")
		_, err := query(t, reader, "SELECT a FROM altered")
		expectCode(t, err, "40001")
	})
}
