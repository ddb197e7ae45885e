package archive

import (
	"testing"

	"skein/catalog"
	"skein/internal/base/compat"
	"skein/internal/proto/archiveproto"
	"skein/sqlstate"
)

func TestRecordStatesTheRecordedVersion(t *testing.T) {
	for query, want := range map[string][2]int{"SELECT invented(1)": {1, 0}, "/* skein: version=7 */ SELECT invented(1)": {3, 7}} {
		s, version := newSample(t, ""), archiveproto.Version{At: 15}
		version.Views.Changed = []*catalog.Table{{ID: 1, View: &catalog.View{Query: query}}}
		_, err := s.Append(t.Context(), s.tail, &Record{Header: Header{Chain: "1", After: 10, UpTo: 20}, Body: Body{Versions: []archiveproto.Version{version}}})
		must(t, err)
		h, err := s.header(t.Context(), 1)
		must(t, err)
		if got := [2]int{h.Format, h.NeededVersion}; got != want {
			t.Errorf("%s gives the format and version %v, want %v", query, got, want)
		}
	}
}

func TestNewerVersionIsRefused(t *testing.T) {
	s := newSample(t, "cb")
	must(t, s.writeDocument(t.Context(), recordPath(2), map[string]any{"archive_format": format, "needed_version": compat.Version + 1}))
	_, err := s.Tail(t.Context())
	failsWith(t, err, sqlstate.FeatureNotSupported, "newer release")
}
