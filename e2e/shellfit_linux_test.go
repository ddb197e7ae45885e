package e2e

import (
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/creack/pty"
)

func (term *terminal) resize(width int) {
	term.t.Helper()
	if err := pty.Setsize(term.pty, &pty.Winsize{Rows: 24, Cols: uint16(width)}); err != nil {
		term.t.Fatal(err)
	}
}

// expectTable waits for a table of a width that ends with a text, and returns all from its first border up to that text.
func (term *terminal) expectTable(width int, last string) string {
	term.t.Helper()
	term.expect("┌")
	table := "┌" + term.expect(last)
	widest := 0
	for line := range strings.SplitSeq(table, "\n") {
		widest = max(widest, utf8.RuneCountInString(line))
	}
	if widest != width {
		term.t.Errorf("the table is %d wide, want %d:\n%s", widest, width, table)
	}
	return table
}

func TestShellFitsTables(t *testing.T) {
	t.Parallel()
	r := newSQLRunner(t)
	const wide = "SELECT 1 AS id, v AS a, v AS b, v AS c, v AS d, v AS e, 2418 AS mass FROM repeat('x', 30) AS v"
	x := strings.Repeat("x", 30)
	rule := "────" + strings.Repeat("┬"+strings.Repeat("─", 32), 5) + "┬──────"
	full := "┌" + rule + "┐\n" +
		"│ id │ " + strings.ReplaceAll("a_b_c_d_e_", "_", strings.Repeat(" ", 29)+" │ ") + "mass │\n" +
		"├" + strings.ReplaceAll(rule, "┬", "┼") + "┤\n" +
		"│  1 │ " + strings.Repeat(x+" │ ", 5) + "2418 │\n" +
		"└" + strings.ReplaceAll(rule, "┬", "┴") + "┘\n"

	// Pipes and files get the whole table.
	piped, _, _ := strings.Cut(r.ok(wide), "1 row")
	r.equal("pipe", piped, full)
	term := runAtTerminal(t, []string{"COLUMNS=60"}, "--addr", r.addr, "-c", wide, "--format", "table", "-o", filepath.Join(r.dir, "o.txt"))
	term.expect("1 row")
	term.ended()
	r.equal("-o", r.read("o.txt"), full)

	term = runAtTerminal(t, nil, "--addr", r.addr, "-c", wide)
	term.expectTable(100, "5 of 7 columns shown, long values cut. --format expanded shows everything.")

	r.ok("CREATE TABLE notes (id int PRIMARY KEY, note text DEFAULT '" + x + "END'); INSERT INTO notes (id) VALUES (1)")
	term = startTerminal(t, []string{"SKEIN_HISTORY=", "SKEIN_PAGER=sed 's/└/P/'", "COLUMNS=60"}, "--addr", r.addr)
	for _, tc := range []struct {
		terminal, table int // their widths
		typed, last     string
	}{
		{80, 80, wide + ";", `\x or \format csv shows everything.`},
		{40, 40, wide + ";", "3 of 7 columns shown"},
		{0, 60, wide + ";", "columns shown"},
		{40, 40, wide + ", generate_series(1, 50);", "\nP"},
		{40, 40, "SHOW CREATE TABLE notes;", "END'"},
		{40, 40, `\d notes`, "Rows: "},
	} {
		term.resize(tc.terminal)
		term.typed(tc.typed + "\r")
		term.expectTable(tc.table, tc.last)
		term.expect("skein> ")
	}
	for line := range strings.SplitSeq(term.run(`\?`, "Ctrl-D"), "\n") {
		if isEcho := strings.Contains(line, "skein> "); !isEcho && utf8.RuneCountInString(line) > 40 {
			t.Errorf("a line of the help is wider than the terminal: %q", line)
		}
	}
	term.run(`\o `+filepath.Join(r.dir, "redirected.txt")+"\r\\format table\r"+wide+";", "1 row (")
	r.equal(`\o`, r.read("redirected.txt"), full)
}
