package load

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"skein/catalog"
	"skein/internal/base/sqllex"
	"skein/internal/cli/render"
	"skein/internal/files/reader"
	"skein/internal/files/textcol"
	"skein/internal/files/xlsx"
)

// dryRun returns a SQL script with the layout of the files and the table. It reads all
// rows, and returns the script also if one is bad.
func (l *loader) dryRun(ctx context.Context) (string, error) {
	var out strings.Builder
	comment := func(format string, args ...any) {
		fmt.Fprintf(&out, "-- %s\n", render.EscapeName(fmt.Sprintf(format, args...)))
	}
	var layouts []string
	files := map[string][]string{}
	for i, layout := range l.dataset.Layouts {
		text := describe(layout)
		if s := l.inputs.snapshot; s != nil {
			text = s.label
		}
		if files[text] == nil {
			layouts = append(layouts, text)
		}
		files[text] = append(files[text], l.inputs.files[i].Name())
	}
	for _, text := range layouts {
		if names := files[text]; len(names) > 1 {
			comment("%s and %d more: %s", names[0], len(names)-1, text)
		} else {
			comment("%s: %s", names[0], text)
		}
	}
	t := &l.target
	if t.Name == "" {
		first := l.inputs.files[0]
		if len(l.inputs.files) > 1 {
			first = reader.Container(first)
		}
		t.Name, _, _ = strings.Cut(strings.ToLower(filepath.Base(first.Name())), ".")
		t.Name = cmp.Or(t.Name, "t")
	}
	var lines []string
	for _, f := range l.dataset.Schema.Fields() {
		line := identifier(f.Name) + " " + catalog.TypeName(f.Type)
		if !t.appends && (!f.Nullable || slices.Contains(t.key, f.Name)) {
			line += " NOT NULL"
		}
		lines = append(lines, unicodeEscaped(line))
	}
	if t.appends {
		comment("Table %s exists. The files fill these columns:", t.sqlName())
		for _, line := range lines {
			comment("    %s", line)
		}
	} else {
		if t.key != nil {
			lines = append(lines, unicodeEscaped("PRIMARY KEY ("+identifiers(t.key)+")"))
		}
		verb := "CREATE"
		if t.existing != nil {
			verb = "CREATE OR REPLACE"
		}
		options := ""
		if t.sortKey != "" {
			options = " WITH (sort_key = " + sqllex.QuoteString(t.sortKey) + ")"
		}
		fmt.Fprintf(&out, "%s TABLE %s (\n    %s\n)%s;\n", verb, unicodeEscaped(t.sqlName()), strings.Join(lines, ",\n    "), options)
	}
	rows, err := l.count(ctx)
	if err == nil {
		comment("%d rows%s. Nothing was stored.", rows, l.rejects.summary())
	}
	return out.String(), err
}

// unicodeEscaped spells the quoted names that have control characters as U&"...", so that
// a terminal shows them and SQL reads them.
func unicodeEscaped(ddl string) string {
	return quotedName.ReplaceAllStringFunc(ddl, func(name string) string {
		if !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) {
			return name
		}
		out := "U&"
		for _, r := range name {
			if r == '\\' || !unicode.IsGraphic(r) {
				out += fmt.Sprintf(`\+%06X`, r)
			} else {
				out += string(r)
			}
		}
		return out
	})
}

var quotedName = regexp.MustCompile(`"([^"]|"")*"`)

// describe spells a layout as the flags that select it.
func describe(l *reader.Layout) string {
	var flags []string
	add := func(name string, value any) { flags = append(flags, reader.Flags.Option(name, fmt.Sprint(value))) }
	character := func(c byte) string {
		if c == 0 {
			return textcol.None
		}
		return string(c)
	}
	add("format", l.Format)
	if l.Compression != "" {
		add("compression", l.Compression)
	}
	if l.Format == reader.CSV || l.Format == reader.JSON {
		add("encoding", l.Detected)
	}
	if d := l.Dialect; l.Format == reader.CSV {
		add("delimiter", delimiterOf(l))
		add("quote", character(d.Quote))
		add("escape", character(d.Escape))
		add("line_end", map[bool]string{false: "lf", true: "cr"}[d.BareCR])
		add("skip", l.Shape.SkipLines)
		add("header", l.Shape.Header)
		if d.SkipSpace {
			add("skip_space", true)
		}
	}
	if t := l.Table; t != nil {
		add("sheet", t.Sheet)
		add("range", xlsx.Range{Top: t.Top, Left: t.Columns[0], Bottom: max(t.Last, t.First-1), Right: t.Columns[len(t.Columns)-1]})
		add("header", l.Shape.Header)
	}
	return strings.Join(flags, " ")
}

// delimiterOf returns the value of --delimiter that gives a layout.
func delimiterOf(l *reader.Layout) string {
	if l.ByLines() {
		return textcol.None
	}
	return strings.Replace(l.Dialect.Delimiter, "\t", "tab", 1)
}
