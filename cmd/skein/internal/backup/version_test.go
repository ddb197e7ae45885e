package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/sqlstate"
)

func withView(query string) *manifest {
	c := &metastore.MetaSnapshot{Views: []*catalog.Table{{ID: 1, View: &catalog.View{Query: query}}}}
	c.Compatibility.Active = compat.Version
	return &manifest{Catalog: c}
}

// No code of the backup knows the functions in these views.
func TestManifestStatesTheRecordedVersion(t *testing.T) {
	for _, c := range []struct {
		query           string
		format, version int
	}{
		{"SELECT invented(1)", 1, 0},
		{"SELECT host('::1')", 5, 0},
		{"/* skein: version=7 */ SELECT invented(1)", 6, 7},
		{"/* skein: version=5 */ SELECT host('::1')", 6, 7},
	} {
		text, err := withView(c.query).encode()
		if err != nil || !bytes.HasPrefix(text, fmt.Appendf(nil, `{"format": %d,`, c.format)) {
			t.Fatalf("%s gives %.20s, %v", c.query, text, err)
		}
		if m, err := decodeManifest(text); err != nil || m.NeededVersion != c.version {
			t.Errorf("%s gives %+v, %v", c.query, m, err)
		}
	}
}

func TestStatedVersionIsProtected(t *testing.T) {
	intact, _ := withView("/* skein: version=7 */ SELECT 1").encode()
	later, _ := withView(fmt.Sprintf("/* skein: version=%d */ SELECT 1", compat.Version+1)).encode()
	old, _ := withView("SELECT 1").encode()
	replaced := func(text []byte, from, to string) []byte { return bytes.Replace(text, []byte(from), []byte(to), 1) }
	for want, text := range map[string][]byte{
		"use a newer release":    later,
		"checksum":               replaced(intact, `"needed_version": 7`, `"needed_version": 6`),
		"does not have format 5": replaced(intact, `"format": 6`, `"format": 5`),
		"does not have format 6": replaced(old, `"format": 1`, `"format": 6`),
	} {
		if _, err := decodeManifest(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// A backup job of release 0.6 may outlive the finalization. It copies the records without knowing them.
func TestRestoreGoesByTheRecords(t *testing.T) {
	body, _ := json.Marshal(withView("/* skein: version=7 */ SELECT 1"))
	m, err := decodeManifest(seal(1, body))
	if err != nil {
		t.Fatal(err)
	}
	if err := checkTargetVersion(m.Catalog.Views, nil, compat.Cluster{Active: 6}); sqlstate.CodeOf(err) != sqlstate.ObjectNotInState {
		t.Errorf("version 6 gives %v", err)
	}
	if err := checkTargetVersion(m.Catalog.Views, nil, compat.Cluster{Active: 7}); err != nil {
		t.Error(err)
	}
}

func TestStoredManifestOfFormat6(t *testing.T) {
	text, err := os.ReadFile("testdata/format-6.json")
	if err != nil {
		t.Fatal(err)
	}
	m, err := decodeManifest(text)
	if err != nil || m.NeededVersion != 7 || neededVersion(m.Catalog) != 7 {
		t.Fatalf("got %+v, %v", m, err)
	}
}
