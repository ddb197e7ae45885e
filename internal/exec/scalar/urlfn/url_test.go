package urlfn

import (
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// samples has the scheme, host, port, path, query, fragment and parameter k of some URLs.
var samples = map[string]string{
	"https://u:p@Example.com:8080/a%20b+c?kk=1&k=%C3%A9+%26&k=3#x?y": "https|Example.com|8080|/a b+c|kk=1&k=é+&&k=3|x?y|é &",
	"http://[::1]:80?k":      "http|[::1]|80||k||",
	"//h:x/a@b#?k=1":         "|h|NULL|/a@b||?k=1|NULL",
	"example.com/a:1":        "||NULL|example.com/a:1|||NULL",
	"mailto:a@b?k=a=b":       "mailto||NULL|a@b|k=a=b||a=b",
	"/100%?k=%ff%00%4%C3%41": "||NULL|/100%|k=\ufffd\ufffd%4\ufffdA||\ufffd\ufffd%4\ufffdA",
	"x://[:99999999999":      "x|[:99999999999|NULL||||NULL",
	"x://h:99999999999":      "x|h|NULL||||NULL",
	"":                       "||NULL||||NULL",
}

func decoded(p []byte, plus byte) string {
	out, _ := appendDecoded(nil, p, plus)
	return string(out)
}

func TestParts(t *testing.T) {
	for text, want := range samples {
		u, number, value := []byte(text), "NULL", "NULL"
		if n, ok := port(u); ok {
			number = fmt.Sprint(n)
		}
		if p, ok := parameter(u, []byte("k")); ok {
			value = decoded(p, ' ')
		}
		parts := []string{string(scheme(u)), string(host(u)), number, decoded(path(u), '+'), decoded(query(u), '+'), decoded(fragment(u), '+'), value}
		if got := strings.Join(parts, "|"); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}

func TestNoAllocations(t *testing.T) {
	dst, name := make([]byte, 0, 1024), []byte("k")
	for text := range samples {
		u := []byte(text)
		if n := testing.AllocsPerRun(5, func() {
			port(u)
			value, _ := parameter(u, name)
			for _, part := range [...][]byte{scheme(u), host(u), path(u), query(u), fragment(u), value} {
				appendDecoded(appendEncoded(dst, part), part, ' ')
			}
		}); n > 0 {
			t.Errorf("%q: %v allocations", text, n)
		}
	}
}

var generic = regexp.MustCompile(`(?s)^(?:([A-Za-z][-+.A-Za-z0-9]*):)?(?://[^/?#]*)?([^?#]*)\??([^#]*)#?(.*)$`)

// FuzzParts compares with a regular expression, and with net/url where that accepts the text.
func FuzzParts(f *testing.F) {
	for text := range samples {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		u := []byte(text)
		got := fmt.Sprintf("%q", [][]byte{scheme(u), path(u), query(u), fragment(u)})
		if want := fmt.Sprintf("%q", generic.FindSubmatch(u)[1:]); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
		name := string(host(u))
		number, hasPort := port(u)
		value, found := parameter(u, []byte("k"))
		want, err := url.Parse(text)
		if err != nil || strings.ContainsAny(text, "%;[]") || strings.Count(want.Host, ":") > 1 {
			return
		}
		wantPort, err := strconv.ParseInt(want.Port(), 10, 32)
		if name != want.Hostname() || hasPort != (err == nil) || hasPort && number != wantPort {
			t.Fatalf("host %q and port %d, want %q", name, number, want.Host)
		}
		if q := want.Query(); found != q.Has("k") || decoded(value, ' ') != q.Get("k") {
			t.Fatalf("parameter %q, want %q", value, q["k"])
		}
	})
}

func FuzzEscapes(f *testing.F) {
	for text := range samples {
		f.Add(text)
	}
	isText := func(s string) bool { return utf8.ValidString(s) && !strings.Contains(s, "\x00") }
	f.Fuzz(func(t *testing.T, text string) {
		if !isText(text) {
			return
		}
		encoded, wantEncoded := appendEncoded(nil, []byte(text)), strings.ReplaceAll(url.QueryEscape(text), "+", "%20")
		if string(encoded) != wantEncoded || len(encoded) != encodedLength([]byte(text)) || decoded(encoded, '+') != text {
			t.Fatalf("encoded as %q", encoded)
		}
		got, valid := appendDecoded(nil, []byte(text), '+')
		if !isText(string(got)) || len(got) > len(text) {
			t.Fatalf("decoded as %q", got)
		}
		if want, err := url.PathUnescape(text); err == nil && (valid != isText(want) || valid && string(got) != want) {
			t.Fatalf("decoded as %q (valid: %t), want %q", got, valid, want)
		}
	})
}
