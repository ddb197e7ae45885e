package postgres

import (
	"os"
	"path/filepath"
	"testing"

	"skein/e2e/internal/harness"
)

func TestCopyFromAFileKeepsTexts(t *testing.T) {
	path := filepath.Join(t.TempDir(), "texts")
	conn := start(t, "--file-roots", filepath.Dir(path)).connect(t)
	mustExec(t, conn, "CREATE TABLE texts (n int, s text)")
	for _, c := range []struct{ content, options, want string }{
		{"1, a\n2, b\n", "(FORMAT csv)", "[ a][ b]"},
		{"\"1\",\"\"\n\"2\",\"b\"\n", "(FORMAT csv)", "[][b]"},
		{"1\ta\n\\N\tb\n", "", "[a][b]"},
		{"1\ta\n\tb\\c\n", "", `[a][b\c]`}, // PostgreSQL refuses the empty integer.
		{"1\ta\n2\t\\N\n", "", ""},
		{"1\ta\n2\t\n", "", "[a]"},
		{"1\t\"a\"\n2\tC:\\data\n", "", `[a][C:\data]`},
	} {
		harness.NoError(t, os.WriteFile(path, []byte(c.content), 0o600))
		load := "DELETE FROM texts; COPY texts FROM '" + path + "' " + c.options
		if c.want == "" {
			_, err := query(t, conn, load)
			expectCode(t, err, "0A000")
		} else {
			expectRows(t, conn, load+"; SELECT string_agg('[' || s || ']', '' ORDER BY n) FROM texts", c.want)
		}
	}
}
