package semantics

import "testing"

func TestRecordedVersions(t *testing.T) {
	for stored, want := range map[string]struct{ follows, needs int }{
		"x":                             {6, 0},
		"/* skein: dialect=duckdb */ x": {6, 0},
		"/* skein: dialect=duckdb version=5 */ x": {5, 7},
		"/* skein: version=6 */ x":                {6, 7},
		"/* skein: scales=own version=7 */ x":     {7, 7},
		"/* skein: version=12 */ x":               {12, 12},
	} {
		text, s := Cut(stored)
		if text != "x" || Mark(text, s) != stored {
			t.Errorf("%s is read as %q, and written as %s", stored, text, Mark(text, s))
		}
		if VersionOf(stored) != want.follows || NeededVersion(stored) != want.needs {
			t.Errorf("%s follows version %d and needs %d, want %+v", stored, VersionOf(stored), NeededVersion(stored), want)
		}
	}
}

// Release 0.6 must be able to read what follows its rules.
func TestDefaultVersionIsNotWritten(t *testing.T) {
	if got := Mark("x", DuckDBDialect.WithVersion(DefaultVersion)); got != "/* skein: dialect=duckdb */ x" {
		t.Error(got)
	}
}

func TestOnlyALeadingCommentRecordsAVersion(t *testing.T) {
	for _, text := range []string{"x /* skein: version=7 */", "'/* skein: version=7 */ '", "/* skein: version=07 */ x", "/* skein: version=4 */ x", "/* skein: version=200 */ x"} {
		if got := NeededVersion(text); got != 0 {
			t.Errorf("%s needs version %d", text, got)
		}
	}
}
