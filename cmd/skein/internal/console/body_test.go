package console

import "testing"

func TestLeadingToken(t *testing.T) {
	for start, want := range map[string]string{
		`{"token": "t", "sql": "SELECT 'x`:                 "t",
		`{"params": ["token"], "token": "t", "sql": "SELE`: "t",
		`{"sql": "token", "user": "x`:                      "",
		`{"token": 1}`:                                     "",
		`["token"`:                                         "",
		``:                                                 "",
	} {
		if got := leadingToken([]byte(start)); got != want {
			t.Errorf("%s: got %q, want %q", start, got, want)
		}
	}
}
