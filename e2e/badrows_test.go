package e2e

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"

	"skein/e2e/internal/harness"
)

// badRows checks ignore_errors on files of several blocks, with each kind of bad row inside and beyond the sample.
func (q fileQueries) badRows(put func(string, []byte)) {
	const rows = 40_000
	bad := map[int]string{
		3: "3", 5: "5,1,a,b", 7: `7,1,"open`, 100: "none,1,a",
		25_000: "25000,oops,a", 30_000: "30000", 35_000: `35000,1,"open`, 35_010: `35010,1,closed",b`, rows: `40000,1,"`,
	}
	text, sum := []byte("id,n,note\n"), 0
	for id := 1; id <= rows; id++ {
		line, found := bad[id]
		if !found {
			line, sum = fmt.Sprint(id, ",1,plain"), sum+id
		}
		text = append(append(text, line...), '\n')
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := w.Write(text)
	harness.NoError(q.T, errors.Join(err, w.Close()))
	put("dirty/1.csv", text)
	put("dirty/2.csv", text)
	put("dirty/3.csv.gz", packed.Bytes())

	const from = " FROM read_csv('dirty/*', ignore_errors = true, types = {'id': 'int'})"
	good, told := 3*(rows-len(bad)), fmt.Sprintf("ignore_errors skipped %d rows in 3 files", 3*len(bad))
	for _, list := range []string{"count(*)", "count(note)", "count(id)", "sum(n)"} {
		q.expect("SELECT "+list+from, fmt.Sprint(good))
	}
	for _, statement := range []string{
		"SELECT note" + from + " LIMIT 1", "CREATE TABLE cleaned AS" + from, "INSERT INTO cleaned" + from,
		"COPY cleaned FROM 'dirty/*' (IGNORE_ERRORS)",
	} {
		q.notices(statement, told, "1.csv, line 4")
	}
	q.expect("SELECT count(*), sum(id) FROM cleaned", fmt.Sprintf("%d,%d", 3*good, 9*sum))
	q.fails("FROM read_csv('dirty/1.csv')", "22P04", "ignore_errors")
}
