"""The keywords, casts, regular expressions and JSON functions of DuckDB's dialect, with DuckDB as the oracle."""

import itertools
import random
from decimal import Decimal

import pytest
from comparison import comparable
from oracle import check_query_and_view, rows

SETUP = r"""
CREATE TABLE t (
    id int, user text, r real, d float8, dc decimal(5, 2), b boolean, big bigint, num text, day text, s text,
    dt date, ts timestamp, j json, l int[]
);
INSERT INTO t VALUES
    (1, 'ann', 0.7, 0.7, 0.7, true, 2, '007', '2024-01-02', E'To: Zoé\nbody', '2024-01-02', '2024-01-02 10:00:00.5',
     '{"a": 1, "Name": "x", "v": [{"k": 1}, {"k": "2"}, {}]}', [3, NULL, 5]),
    (2, 'bob', 0.2, 0, 0.25, false, 0, '2', '2023-05-06', 'a.b ab', '2024-03-04', '2023-05-06', '[1, [2]]', []),
    (3, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)
"""

EXPRESSIONS = r"""
user; upper(USER); user.upper(); user[1]; struct_pack(user); [user || x FOR x IN ['!']]
r = 0.7; r >= 0.7; r < 0.7; 0.7 <> r; r = d; r = dc; r = 0.7::float; r IN (0.7); r NOT IN (0.7, 1)
r BETWEEN 0.2 AND 0.7; CASE r WHEN 0.7 THEN 1 END; nullif(r, 0.7); r IS DISTINCT FROM 0.7; r IN (SELECT 0.7)
[r] = [0.7]; r = ANY ([0.7]); coalesce(r, 0); greatest(r, 0.5); abs(-r) = 0.7
6.626e-34 * 1e-9; 6.022e23 * 1e20; dc * 1e-40; big < 1e18
0.000000000000001 * 0.000000000000001 * 0.0000001; 0.00000000000000000000000000000000000000000001
b = 1; b <> 0; b > 0; b = d; b IN (1, 2); id = true; b BETWEEN 1 AND 2; coalesce(b, 7); b::bigint; d::boolean
NOT big; big AND b; CASE WHEN d THEN 1 ELSE 2 END; if(big, 1, 2); b || id; dt || dt
num = 7; num <> id; num IN (2, 3); num = d; day = dt; day = ts; id = '1.0'; id IN ('2.0', '5'); nullif(num, 7)
CASE num WHEN 7 THEN 1 END; (num || '.5')::int; '1e2'::int; '2.5'::text::int; left(s, big); repeat(num, big)
'[1, NULL]'::int[]; ('[''a, b'', ' || num || ']')::text[]; '\xAA\x00b'::blob; id::int64; id::uinteger
regexp_extract(s, 'To: (.*)', 1); regexp_extract(s, 'To.*', 's'); regexp_extract(s, '^b', 0, 'm')
regexp_extract(s, 'a.', 0, 'l'); regexp_extract(s, 'x', 0, 'k'); regexp_extract(s, '(\w+)\W+(\w+)', ['x', 'y'])
regexp_matches(s, 'é.b'); regexp_matches(s, 'É.B', 'is'); s ~ 'é.b'; s !~ 'é.b'; s SIMILAR TO 'To.*'
regexp_replace(s, '.*', '<\0>', 'g'); regexp_extract_all(s, '.+'); string_split_regex(s, '\W'); regexp_escape(s)
json_object('id', id, 'r', r, 'd', d, 'dc', dc, 'ts', ts, 'j', j, 'l', l); json_array(id, NULL, s, b, '1e21'::double, '1e-7'::double)
to_json({'d': d, 'dt': dt}); to_json(j); json_quote(s); json(j); d::json; array_to_json(l)
json_merge_patch(j->'$.v[0]', '{"k": null, "Name": {"z": null}, "n": 1}', '{"m": [1]}'); json_merge_patch('{"a": 1}', j)
json_keys(j); json_keys(j, '$.v[0]'); json_type(j); json_type(j, 'a'); json_valid(s); json_valid(j)
json_array_length(j); json_array_length(j, 'v'); json_contains(j, '{"k": 1}'); json_contains(j, '2')
j.Name; j.v[1].k; j['a']; j[1][0]; j->'$.v[*].k'; j->>'$.*'; j->>['a', 'Name']; (j->'a') = 1; j = j; length(j)
j LIKE '%Name%'; (j->'$.v[1].k')::int; (j->'$.v[1]')::struct(k int); (j->'$[1]')::int[]; json_transform(j->'$.v[0]', '{"k": "date", "a": "double"}')
from_json(j->'v', '[{"k": "bigint"}]'); json_merge_patch('{"a": {"b": 1, "c": 2}, "d": 3}', '{"a": {"b": null}}')
sqrt(d - 0.5); ln(d); log(big); log2(-big); isfinite(d); even(d * 3); xor(big, 3); bar(d, 0, 1, 5)
strip_accents(s); unicode(s); hex(s); base64(encode(s)); decode(from_base64('w6k=')); unhex('c3a9')
parse_filename('a/' || s); parse_filename(s, true); concat(l, NULL, [1]); s.split(' ')[-1].upper()
strptime(day, ['%d/%m/%Y', '%Y-%m-%d']); try_strptime(num, ['%d/%m/%Y', '%Y-%m']); date_part(['year', 'month'], dt)
list_transform(l, lambda x, i: x * i + id); list_filter(l, lambda x, i: i > 1)
struct_insert({'a': id}, b := s); struct_update({'a': id}, a := s, c := 1)
"""

QUERIES = [
    *(
        f"SELECT id, {e} AS result FROM t"
        for line in EXPRESSIONS.strip().splitlines()
        for e in line.split("; ")
    ),
    "SELECT user, count(*) AS n FROM t WHERE user <> 'ann' GROUP BY user HAVING user > 'a'",
    "SELECT upper(user) AS user FROM t ORDER BY user DESC LIMIT 1",
    "SELECT user FROM t UNION SELECT 'cy' ORDER BY user LIMIT 3",
    "SELECT id AS current_user, current_user + 1 AS next FROM t",
    "SELECT user, u.id FROM t JOIN t u USING (user)",
    "SELECT * EXCLUDE (user) FROM (SELECT id, user FROM t)",
    "SELECT user, rank() OVER (PARTITION BY user) AS n FROM t QUALIFY user = 'bob'",
    "WITH user AS (SELECT 1 AS n) SELECT user.n FROM user",
    "SELECT id FROM t WHERE r >= 0.7",
    "SELECT id FROM t WHERE big",
    "SELECT id FROM t JOIN (VALUES (0.7)) v(r) USING (r)",
    "SELECT t.id FROM t JOIN t u ON t.num = u.id",
    "SELECT id FROM t UNION ALL SELECT 'Total'",
    "SELECT dt FROM t UNION SELECT day FROM t",
    "SELECT json_group_array(d) AS a, json_group_object(id::text, l) AS o FROM t",
    "SELECT json_group_array(d) AS a FROM t WHERE false",
    "SELECT b, grouping_id(b) AS g FROM t GROUP BY ROLLUP (b)",
]

KEYWORDS = [
    "user",
    "current_user",
    "session_user",
    "system_user",
    "current_role",
    "current_schema",
    "current_catalog",
    "current_date",
    "current_time",
    "current_timestamp",
    "localtime",
    "localtimestamp",
]


@pytest.mark.parametrize("query", QUERIES)
def test_query_and_its_view_agree(engines, query):
    check_query_and_view(engines, query)


@pytest.mark.parametrize("word", KEYWORDS)
def test_column_wins_over_keyword(engines, word):
    script = f"""
        CREATE OR REPLACE TABLE log ({word} text UNIQUE CHECK ({word} <> 'x'), n int);
        INSERT INTO log ({word}, n) VALUES ('ann', 1), ('bob', 2), ('cy', 3);
        INSERT INTO log ({word}, n) VALUES ('ann', 4) ON CONFLICT ({word}) DO UPDATE SET n = 5;
        INSERT INTO log ({word}) VALUES ('dee');
        UPDATE log SET {word} = {word} || '!' WHERE {word} = 'bob';
        DELETE FROM log WHERE {word} > 'c';
        SELECT {word}, n FROM log ORDER BY {word}
    """
    expected, got = (con.execute(script).df() for con in engines)
    assert comparable(got) == comparable(expected)


@pytest.mark.parametrize(
    ("condition", "value"),
    [
        *itertools.product(["r >= ?", "r IN (?, 0.1)"], [0.7, Decimal("0.7"), 0]),
        ("b = ?", 1),
        ("id = ?", "1"),
        ("id = ?", True),
        ("dt = ?", "2024-01-02"),
        *itertools.product(
            ["num = ?", "? <> num", "num IN (?, 3)"], [7, 7.0, Decimal(7)]
        ),
    ],
)
def test_parameter(engines, condition, value):
    oracle, con = engines
    query = f"SELECT id FROM t WHERE {condition}"
    assert rows(con, query, [value]) == rows(oracle, query, [value])


def test_assignment_casts(engines):
    script = """
        CREATE OR REPLACE TABLE u (n int, b boolean DEFAULT 1, day date);
        INSERT INTO u SELECT num, big, day FROM t;
        INSERT INTO u (n) VALUES (true);
        UPDATE u SET b = 0 WHERE n = 7;
        FROM u
    """
    oracle, con = engines
    assert rows(con, script) == rows(oracle, script)


def test_random_patterns_and_similarities(engines):
    generator = random.Random(1)
    atoms = [
        r"a",
        r"b",
        r"c",
        r".",
        r"\w",
        r"\s",
        r"\W",
        r"[^a]",
        r"(a|ab)",
        r"(b*)",
        r"^",
        r"$",
        r"\b",
        r"\n",
    ]

    def text():
        return "".join(generator.choices("aab c\n", k=generator.randrange(1, 8)))

    def pattern():
        parts = generator.choices(atoms, k=generator.randrange(1, 4))
        return "".join(
            part + ("" if part in r"^$\b" else generator.choice(["", "", "*", "+?"]))
            for part in parts
        )

    cases = [[text(), pattern(), text()] for _ in range(500)]
    query = f"""
        SELECT s, p, regexp_matches(s, p), regexp_full_match(s, p), regexp_extract(s, p), regexp_extract_all(s, p),
            regexp_replace(s, p, '<\\0>', 'g'), regexp_split_to_array(s, p),
            jaro_winkler_similarity(s, o), jaro_similarity(s, o), jaccard(s, o), damerau_levenshtein(s, o), hamming(s, reverse(s))
        FROM (VALUES {", ".join(["(?, ?, ?)"] * len(cases))}) v(s, p, o)
    """
    expected, got = (rows(con, query, [*itertools.chain(*cases)]) for con in engines)
    assert got == expected


@pytest.mark.parametrize(
    "expression",
    [
        "r * 100",
        "r - 0.7",
        "r + big",
        "coalesce(r, 0)",
        "CASE WHEN b THEN r ELSE 0.5 END",
        "(SELECT r UNION ALL SELECT 1 ORDER BY 1 LIMIT 1)",
        "1e3",
        "dc * 1e2",
        "6.022e23 * big",
        "1.234567890123456789e18::bigint",
    ],
)
def test_released_type_stands(engines, expression):
    con = engines[1]
    query = f"SELECT {expression} AS result FROM t WHERE id = 1"
    got = con.execute(query).fetchall()
    con.execute("SET skein.dialect = postgresql")
    assert repr(got) == repr(con.execute(query).fetchall())


def test_printed_view_protects_keyword_from_function_column(engines):
    con = engines[1]
    con.execute("""
        SET skein.dialect = postgresql;
        CREATE FUNCTION who() RETURNS TABLE("user" text) LANGUAGE sql AS $$ SELECT 'bob' $$;
        CREATE VIEW bobs AS SELECT 1 AS one FROM who() x WHERE 'bob' = user;
        SET skein.dialect = duckdb
    """)
    printed = con.execute("SHOW CREATE VIEW bobs").fetchall()[0][-1]
    con.execute("DROP VIEW bobs")
    con.execute(printed)
    assert rows(con, "FROM bobs") == []
