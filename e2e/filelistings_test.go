package e2e

import (
	"testing"

	"skein/e2e/internal/harness"
)

// startWithSales starts a server whose root has the files of putSales, and returns a session in DuckDB's dialect.
func startWithSales(t *testing.T) fileQueries {
	root := t.TempDir()
	putSales(t, putIn(t, root))
	q := fileQueries{t, harness.Dial(t, harness.StartDev(t, t.TempDir(), "--file-roots", root).Flight)}
	q.fails("FROM parquet_schema('sales')", "42883", "DESCRIBE")
	harness.MustExec(t, q.c, "SET skein.dialect = duckdb")
	return q
}

func TestDescriptionsOfFiles(t *testing.T) {
	t.Parallel()
	q := startWithSales(t)
	const part = "'sales/year=2021/part.parquet'"
	q.expect("SELECT count(*), sum(num_rows), min(num_row_groups), min(file_name) FROM parquet_file_metadata('sales/*/*.parquet')",
		"3,1200,4,sales/year=2020/part.parquet")
	q.expect("SELECT name, type, converted_type, logical_type, duckdb_type FROM parquet_schema("+part+") WHERE num_children IS NULL AND name <> 'id'",
		"Item,BYTE_ARRAY,UTF8,StringType(),VARCHAR")
	q.expect("SELECT row_group_num_rows, stats_min_value, stats_max_value, compression FROM parquet_metadata("+part+") WHERE row_group_id = 1 ORDER BY column_id",
		"100,500,599,UNCOMPRESSED 100,item0,item2,UNCOMPRESSED")
	q.expect("SELECT bool_and(total_compressed_size > 0 AND dictionary_page_offset < data_page_offset) FROM parquet_metadata(["+part+"])", "true")
	q.changes("COPY (SELECT [1, 2] AS l, NULL::int AS n) TO 'lists.parquet'", 1)
	q.expect("SELECT replace(path_in_schema, ', ', '/'), stats_null_count FROM parquet_metadata('lists.parquet') ORDER BY column_id", "l/list/element,0 n,1")
	q.expect("SELECT count(*) FROM parquet_kv_metadata("+part+")", "0")

	q.expect("SELECT delimiter, hasheader, columns[2].name, columns[2].type FROM sniff_csv('items.csv')", ";,true,zip,VARCHAR")
	q.expect("SELECT hasheader FROM sniff_csv('items.csv', header = false)", "false")
	q.changes("COPY (SELECT 7 AS n, 'a|b' AS s) TO 'piped.csv' (DELIMITER '|')", 1)
	const prompt = `FROM read_csv('piped.csv', delim='|', quote='"', skip=0, header=true, columns={'n': 'BIGINT', 's': 'VARCHAR'});`
	q.expect("SELECT prompt = $$"+prompt+"$$ FROM sniff_csv('piped.csv')", "true")
	q.expect(prompt, "7,a|b")

	q.fails("FROM parquet_schema('items.csv')", "XX001", "Parquet footer")
	q.fails("FROM parquet_schema('none.parquet')", "58P01", "none.parquet")
	q.fails("FROM parquet_schema()", "42883", "takes a path")
	q.fails("FROM sniff_csv('*.csv')", "22023", "one file")
}

func TestDescriptionsOfFilesNeedThePrivilege(t *testing.T) {
	t.Parallel()
	g := startGuarded(t)
	putSales(t, putIn(t, g.files))
	for _, q := range []fileQueries{{t, g.ann}, {t, g.bob}} {
		harness.MustExec(t, q.c, "SET skein.dialect = duckdb")
	}
	for _, query := range []string{"FROM parquet_metadata('sales')", "FROM sniff_csv('items.csv')", "FROM items.csv"} {
		fileQueries{t, g.ann}.expect("SELECT count(*) > 0 "+query, "true")
		fileQueries{t, g.bob}.fails(query, "42501", "")
	}
}

func TestFilesWithoutSingleQuotes(t *testing.T) {
	t.Parallel()
	q := startWithSales(t)
	q.changes("COPY 'items.csv' TO Items.parquet", 3)
	q.expect("SELECT max(items.zip) FROM Items.parquet", "10001")
	q.expect(`SELECT count(s.id) FROM "sales/*/*.parquet" AS s`, "1200")
	q.expect("SELECT count(*) FROM read_json('events.jsonl', format = 'nd')", "2")
	q.expect(`SELECT count(*) FROM read_parquet("Items.parquet")`, "3")
	harness.MustExec(t, q.c, `CREATE VIEW zips AS SELECT zip FROM read_csv("items.csv", delim = ";")`)
	q.expect("SELECT max(zip) FROM zips", "10001")
	q.fails("FROM none.csv", "42P01", "none.csv")

	harness.MustExec(t, q.c, `CREATE TABLE "items.csv" AS FROM items.csv LIMIT 0`)
	q.expect(`SELECT count(*) FROM "items.csv"`, "0")
	q.changes(`COPY "items.csv" FROM "Items.parquet"`, 3)
}
