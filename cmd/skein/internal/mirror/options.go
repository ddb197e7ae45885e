package mirror

import (
	"cmp"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

// Options are the flags of `skein mirror`.
type Options struct {
	URL                   string
	Name                  string
	Schema                string   // in Skein; "" keeps the source's schemas
	Tables, Text, Exclude []string // lists with commas
	SortKeys              []string // each is table=columns
	Publication           string   // "" for the mirror's own
	Parallel              int
	NumericScale          int
	FixedScale            bool // NumericScale is the user's choice
	Once, Recopy          bool
	Metrics               string // an address to listen on; "" for none
	Retry                 time.Duration

	Dial     func() (*client.Client, error)
	Log      func(line string)
	Terminal io.Writer // gets the progress bar if it is a terminal
}

// selection is the part of the options that determines the tables in Skein.
type selection struct {
	Tables       []string // qualified, quoted and sorted; none for the tables of Publication
	Text         []string // likewise
	Exclude      []string `json:",omitempty"`
	Publication  string   `json:",omitempty"`
	NumericScale int
	// OwnScales stores plain and wide numerics as they are, instead of as decimals.
	OwnScales bool `json:",omitempty"`
	Once      bool
	// SortKeys has the keys by the names of their tables, which are like those of Tables.
	SortKeys map[string]string `json:",omitempty"`
}

const maxParallel = 64

func wildcardOf(schema string) string { return sqllex.QuoteName(schema) + ".*" }

// parsePattern reads an item of a selection's Tables. A wildcard has only a schema.
func parsePattern(pattern string) (_ client.Table, wild bool) {
	text, wild := strings.CutSuffix(pattern, ".*")
	name, _ := client.ParseTable(text) // parseNames has quoted it
	if wild {
		return client.Table{Schema: name.Name}, true
	}
	return name, false
}

// patternOf returns the item of Tables that selects a table, which is "" for a table of the publication.
func (s selection) patternOf(l listed) (pattern string, ok bool) {
	if len(s.Tables) == 0 {
		return "", l.Wild
	}
	if _, ok := slices.BinarySearch(s.Tables, quoted(l.Table)); ok {
		return quoted(l.Table), true
	}
	return wildcardOf(l.Schema), l.Wild
}

// needsFormat2 reports whether release 0.3 would misread the selection.
func (s selection) needsFormat2() bool {
	return s.Publication != "" || len(s.Exclude) > 0 || slices.ContainsFunc(s.Tables, func(pattern string) bool { return strings.HasSuffix(pattern, "*") })
}

var mirrorName = regexp.MustCompile(`^[a-z0-9_]{1,40}$`)

// check validates the options that all commands share, and folds the schema as SQL does.
func (o *Options) check() error {
	if !mirrorName.MatchString(o.Name) {
		return sqlstate.New(sqlstate.InvalidName, "--name must be up to 40 lower-case letters, digits and underscores")
	}
	if o.Schema != "" {
		name, err := client.ParseTable(o.Schema)
		if err != nil || name.Schema != "" {
			return sqlstate.New(sqlstate.InvalidName, "--schema %q is not the name of a schema", o.Schema)
		}
		o.Schema = name.Name
	}
	return nil
}

func (o *Options) selection() (selection, error) {
	s := selection{NumericScale: o.NumericScale, Once: o.Once}
	if o.Publication != "" {
		name, err := client.ParseTable(o.Publication)
		if err != nil || name.Schema != "" || strings.HasPrefix(name.Name, "skein_mirror_") {
			return s, sqlstate.New(sqlstate.InvalidName, "--publication %q must be a plain name that does not begin with skein_mirror_", o.Publication)
		}
		s.Publication = name.Name
	}
	if o.Parallel < 1 || o.Parallel > maxParallel {
		return s, sqlstate.New(sqlstate.InvalidParameter, "--parallel must be from 1 to %d", maxParallel)
	}
	if len(o.Tables) == 0 && s.Publication == "" {
		return s, sqlstate.New(sqlstate.InvalidParameter, "name the tables to mirror with --tables")
	}
	if s.NumericScale < 0 || s.NumericScale > maxDigits {
		return s, sqlstate.New(sqlstate.InvalidParameter, "--numeric-scale must be from 0 to %d", maxDigits)
	}
	var err error
	s.Tables, err = parseNames("--tables", o.Tables, 2)
	if err != nil {
		return s, err
	}
	s.Exclude, err = parseNames("--exclude-columns", o.Exclude, 3)
	if err != nil {
		return s, err
	}
	s.SortKeys, err = parseSortKeys(o.SortKeys)
	if err != nil {
		return s, err
	}
	s.Text, err = parseNames("--text", o.Text, 3)
	return s, err
}

// parseNames reads lists of names that have a number of parts. The first part defaults to public. A table's name can be *.
func parseNames(flag string, lists []string, parts int) (names []string, _ error) {
	for _, list := range lists {
		for _, text := range splitUnquoted(list, ',') {
			var name []string
			texts := splitUnquoted(strings.TrimSpace(text), '.')
			wild := parts == 2 && texts[len(texts)-1] == "*"
			if wild {
				texts[len(texts)-1] = "any"
			}
			for _, part := range texts {
				parsed, err := client.ParseTable(part)
				if err != nil {
					return nil, sqlstate.New(sqlstate.InvalidName, "%s has the malformed name %q", flag, text)
				}
				name = append(name, parsed.Name)
			}
			if len(name) == parts-1 {
				name = slices.Insert(name, 0, "public")
			}
			if len(name) != parts {
				return nil, sqlstate.New(sqlstate.InvalidName, "the name %q of %s must have %d or %d parts", text, flag, parts-1, parts)
			}
			if wild {
				names = append(names, wildcardOf(name[0]))
			} else {
				names = append(names, sqllex.QuoteName(name...))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func splitUnquoted(s string, separator byte) (parts []string) {
	start, quoted := 0, false
	for i := range len(s) {
		if s[i] == '"' {
			quoted = !quoted
		} else if s[i] == separator && !quoted {
			parts, start = append(parts, s[start:i]), i+1
		}
	}
	return append(parts, s[start:])
}

// targetOf returns the name that a table has in Skein.
func (o *Options) targetOf(t client.Table) client.Table {
	return client.Table{Schema: cmp.Or(o.Schema, t.Schema), Name: t.Name}
}

func join[T any](items []T, separator string, text func(int, T) string) string {
	parts := make([]string, len(items))
	for i, item := range items {
		parts[i] = text(i, item)
	}
	return strings.Join(parts, separator)
}
