package dialect

import (
	"strings"

	"skein/internal/base/sqllex"
)

// alternatives has a hint for the words of DuckDB's syntax that no rewrite accepts. The grammar fails at one of those
// words, or at the next token.
var alternatives = []struct{ words, hint string }{
	{"macro", MacroHint},
	{"create secret", "The credentials of S3 come from the server's s3_ settings, or in embedded mode from the AWS_ variables."},
	{"set variable", "Write SET VARIABLE name = value."},
	{"positional join", "POSITIONAL JOIN takes no condition."},
	{"using sample", "Write USING SAMPLE 100 or USING SAMPLE 10%. For a seed, add REPEATABLE (1)."},
	{"* like", "Write COLUMNS('regular expression')."},
}

// Alternative returns a hint for a syntax error at a byte offset, or "".
func Alternative(sql string, offset int) string {
	var near [5]string // two tokens on each side of the offset
	lexer := sqllex.New(sql)
	for ahead := 0; ahead < 3; {
		t := lexer.Next()
		if t.Start >= offset || t.Kind == sqllex.EOF {
			ahead++
		}
		copy(near[:], near[1:])
		near[len(near)-1] = strings.ToLower(t.Text)
	}
	for _, a := range alternatives {
		length := strings.Count(a.words, " ") + 1
		for first := max(2-length, 0); first <= 2; first++ {
			if strings.Join(near[first:first+length], " ") == a.words {
				return a.hint
			}
		}
	}
	return ""
}
