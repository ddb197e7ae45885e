package ddltext

import "testing"

func FuzzHasWordBoundary(f *testing.F) {
	for sql, want := range map[string]bool{
		`t ~ '^BUG\b'`: true, `t !~* E'\\bx'`: true, `regexp_like(t, 'a\Bb')`: true, `t ~ ('\b' || word)`: true, `t ~ '\s\bx'`: true,
		`t ~ '^BUG\b'::text`: false, `t ~ E'a\b'`: false, `t ~ '[\b]'`: false, `t ~ 'a\\b'`: false, `t ~ 'a\bc'`: false,
		`t !~ '\b|\t'`: false, `t ~ 'x' AND p = 'C:\bin'`: false,
	} {
		if HasWordBoundary(sql) != want {
			f.Errorf("%s: want %v", sql, want)
		}
		f.Add(sql)
	}
	f.Fuzz(func(t *testing.T, sql string) {
		if HasWordBoundary(sql) != HasWordBoundary(`/* ~ '\b' */`+sql) {
			t.Errorf("a comment changes the answer for %q", sql)
		}
	})
}
