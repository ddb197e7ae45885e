package regexfn

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"skein/columnar"
	"skein/internal/base/compat"
	"skein/internal/exec/regex"
	"skein/internal/exec/scalar"
)

// duckDBPrefix begins the name of a function's variant that reads its pattern in the dialect regex.DuckDB.
const duckDBPrefix = "duckdb "

// duckDBVariants has the names of the functions with such a variant. It tells whether they return more than a boolean.
var duckDBVariants = map[string]bool{}

// inDuckDB are the functions that DuckDB has too, and whose variants therefore take its flags.
var inDuckDB = strings.Fields("regexp_like regexp_full_match regexp_extract regexp_extract_all regexp_replace regexp_split_to_array regexp_split_to_table")

func registerForDuckDB(functions []*scalar.Function) {
	for _, f := range functions {
		duckDBVariants[f.Name] = !f.Infix && f.Name != "regexp_like" && f.Name != "regexp_full_match"
		f.Name, f.Internal, f.Infix, f.Gate = duckDBPrefix+f.Name, true, false, compat.NewerFunctions
		scalar.Register(f)
	}
}

// withDuckDBVariants is withVariants for the functions that PostgreSQL lacks.
func withDuckDBVariants(declare func(regex.Dialect) []*scalar.Function) []*scalar.Function {
	registerForDuckDB(declare(regex.DuckDB))
	return declare(regex.RE2)
}

// DuckDBVariant is PostgresVariant for DuckDB's results, and for a call with a number of arguments.
func DuckDBVariant(function string, pattern *string, arguments int) string {
	finds, has := duckDBVariants[function]
	isPortable := pattern != nil && regex.MatchesAlike(*pattern) && !strings.Contains(*pattern, ".")
	if !has || isPortable && !finds && arguments == 2 {
		return ""
	}
	return duckDBPrefix + function
}

// fromDuckDBFlags translates the flags that DuckDB reads otherwise than PostgreSQL. l takes the pattern literally.
// m, n and p only undo s. k belongs to regexp_extract.
func fromDuckDBFlags(function, pattern, flags string) (string, string) {
	if !slices.Contains(inDuckDB, function) {
		return pattern, flags
	}
	out := make([]byte, 0, len(flags))
	lastUndo := strings.LastIndexAny(flags, "mnp")
	for i, flag := range []byte(flags) {
		undone := flag == 's' && i < lastUndo
		consumed := strings.IndexByte("mnpl", flag) >= 0 || flag == 'k' && function == "regexp_extract"
		if !undone && !consumed {
			out = append(out, flag)
		}
	}
	if strings.Contains(flags, "l") {
		pattern = regexp.QuoteMeta(pattern)
	}
	return pattern, string(out)
}

// splitAsDuckDB splits at each match. An empty match at the start of a part makes one character a part.
func splitAsDuckDB(s *search) error {
	return s.f.List(func(parts *columnar.Builder, i int) error {
		if err := s.load(i); err != nil {
			return err
		}
		from := 0
		for from < len(s.text) {
			m, err := s.re.Find(s.f, s.text, from)
			if err != nil {
				return err
			} else if m == nil {
				break
			}
			end, next := m[0], m[1]
			if next == from {
				_, size := utf8.DecodeRune(s.text[from:])
				if end, next = from+size, from+size; next == len(s.text) {
					break
				}
			}
			if err := s.appendPart(parts, from, end); err != nil {
				return err
			}
			from = next
		}
		return s.appendPart(parts, from, len(s.text))
	})
}
