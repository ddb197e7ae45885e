package backup

import (
	"archive/zip"
	"encoding/json"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"skein/catalog"
	"skein/internal/metastore"
)

// Each manifest has one feature, and its name begins with the format that release 0.6 has given it.
// The one named 1-other-functions mentions all functions that need no newer format. See testdata/0d0e464.sh.
func TestManifestsOfRelease06(t *testing.T) {
	manifests, err := zip.OpenReader("testdata/0d0e464.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer manifests.Close()
	for _, f := range manifests.File {
		text, err := fs.ReadFile(manifests, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		m, err := decodeManifest(text)
		if err != nil {
			t.Errorf("%s: %v", f.Name, err)
			continue
		}
		var sealed struct {
			Format int
			Backup json.RawMessage
		}
		if err := json.Unmarshal(text, &sealed); err != nil || !strings.HasPrefix(f.Name, fmt.Sprint(sealed.Format, "-")) {
			t.Fatalf("%s states format %d: %v", f.Name, sealed.Format, err)
		}
		if got := formatOf(m, sealed.Backup); got != sealed.Format {
			t.Errorf("%s now gets format %d", f.Name, got)
		}
	}
	for name := range strings.SplitSeq(functionsOfRelease06, "|") {
		if _, err := fs.Stat(manifests, "5-function-"+name+".json"); err != nil {
			t.Errorf("release 0.6 has not added the function %s", name)
		}
	}
}

// Before version 6, the name of such a function can only be a user's.
func TestFormatOfANewerFunctionFollowsTheVersion(t *testing.T) {
	for active, want := range map[int]int{5: 1, 6: 5, 7: 5} {
		if got := formatOf(callingHost(active), nil); got != want {
			t.Errorf("version %d gives format %d, want %d", active, got, want)
		}
	}
}

// A backup job of release 0.5 does not know what needs format 5, and may outlive the finalization.
func TestAFormatMayBeTooLowButNotTooHigh(t *testing.T) {
	for _, c := range []struct {
		active, stated int
		valid          bool
	}{{6, 5, true}, {6, 4, true}, {6, 2, true}, {6, 0, false}, {5, 1, true}, {5, 5, false}} {
		body, err := json.Marshal(callingHost(c.active))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := decodeManifest(seal(c.stated, body)); (err == nil) != c.valid {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// callingHost returns a manifest with a view that calls a function of release 0.6.
func callingHost(active int) *manifest {
	c := &metastore.MetaSnapshot{Views: []*catalog.Table{{ID: 1, View: &catalog.View{Query: "SELECT host('::1')"}}}}
	c.Compatibility.Active = active
	return &manifest{Catalog: c}
}
