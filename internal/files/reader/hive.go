package reader

import (
	"cmp"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"skein/internal/files/textcol"
	"skein/internal/files/textenc"
	"skein/internal/files/textrows"
	"skein/sqlstate"
)

// hiveNull is how Hive and Spark name the partition of NULL. DuckDB names it NULL.
const hiveNull = "__HIVE_DEFAULT_PARTITION__"

// partitionConventions returns the conventions for values in a path. The options for the files' content do not apply.
func partitionConventions(l *Layout) textcol.Conventions {
	return textcol.Conventions{Path: true, Zone: l.Conventions.Zone, DateOrder: l.Conventions.DateOrder, Syntax: l.Conventions.Syntax}
}

// filenameColumn is the column that the option filename adds.
const filenameColumn = "filename"

// addPathColumns adds the columns whose values come from the file's name.
func (in *inspection) addPathColumns(info *fileInfo) error {
	switch l := info.layout; {
	case orElse(in.hive, !in.Alone):
		info.addPartitions(info.file.Name())
	case in.hive == nil && l.Member != nil:
		info.addPartitions(l.Member.Name)
	}
	if !in.filename {
		return nil
	}
	name, path := cmp.Or(in.FilenameColumn, filenameColumn), info.file.Name()
	if in.ShowPath != nil {
		path = in.ShowPath(path)
	}
	if slices.ContainsFunc(info.columns, func(c *fileColumn) bool { return strings.EqualFold(c.name, name) }) {
		return sqlstate.New(sqlstate.DuplicateColumn, "the file has a column %q, so %s cannot add one", name, in.Syntax.Option("filename", ""))
	}
	c := &fileColumn{name: name, from: Source{Field: -1, Partition: new(strings.ToValidUTF8(path, "\ufffd"))}, profile: new(textcol.Profile), partition: true}
	c.profile.Add([]byte("any text"), textrows.Quoted, -1, new(partitionConventions(info.layout))) // also for a file named 2024
	info.columns = append(info.columns, c)
	return nil
}

// addPartitions adds a column for each folder named key=value in a path. A column
// of the file itself takes precedence, and so does the innermost folder.
func (info *fileInfo) addPartitions(path string) {
	folders := strings.Split(filepath.ToSlash(path), "/")
	own := len(info.columns)
	conventions := partitionConventions(info.layout)
	for _, folder := range folders[:len(folders)-1] {
		key, value, ok := strings.Cut(folder, "=")
		if !ok || key == "" || textenc.FirstInvalid([]byte(folder)) >= 0 {
			continue
		}
		c := &fileColumn{name: unescape(key), from: Source{Field: -1}, profile: new(textcol.Profile), partition: true}
		if value != hiveNull && value != "NULL" {
			value = unescape(value)
			c.from.Partition = &value
			c.profile.Add([]byte(value), textrows.Quoted, -1, &conventions)
		}
		switch at := slices.IndexFunc(info.columns, func(o *fileColumn) bool { return strings.EqualFold(o.name, c.name) }); {
		case at < 0:
			info.columns = append(info.columns, c)
		case at >= own:
			info.columns[at] = c
		}
	}
}

// unescape decodes %XX. A text such as 100% stays as it is.
func unescape(s string) string {
	if plain, err := url.PathUnescape(s); err == nil && textenc.FirstInvalid([]byte(plain)) < 0 {
		return plain
	}
	return s
}
