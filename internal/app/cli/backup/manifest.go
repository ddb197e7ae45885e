package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"skein/catalog"
	"skein/consensus"
)

// format is the version of the manifest and of the layout around it. It changes with the JSON of
// the catalog, if an older release would misread that. Format 2 adds numeric rules, history_retention
// and ttl. A backup that mentions none of them has format 1.
const format = 2

// manifest describes one complete backup.
type manifest struct {
	name string // in its location

	Taken   time.Time `json:"taken"`
	Release string    `json:"release"` // of the command that wrote it
	Tables  []*rows   `json:"tables"`
	// Catalog has the definitions, the users and the settings.
	Catalog *consensus.MetaSnapshot `json:"catalog"`
}

// rows lists the files of a table.
type rows struct {
	ID     catalog.TableID `json:"id"`
	Schema string          `json:"schema"`
	Name   string          `json:"name"`
	Files  []file          `json:"files"`
}

// file is an Arrow IPC file with some rows of a table.
type file struct {
	Path   string `json:"path"`
	Rows   int64  `json:"rows"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// key identifies the rows of a file. Files with one key may differ in the order of the rows.
func (f file) key() string {
	key, _, _ := strings.Cut(strings.TrimSuffix(path.Base(f.Path), ".arrow"), "-")
	return key
}

// filesOf returns the files of all tables that pass a test.
func (m *manifest) filesOf(wanted func(catalog.TableID) bool) (files []file) {
	for _, t := range m.Tables {
		if wanted(t.ID) {
			files = append(files, t.Files...)
		}
	}
	return files
}

func (m *manifest) files() []file { return m.filesOf(func(catalog.TableID) bool { return true }) }

func totals(files []file) (rows, bytes int64) {
	for _, f := range files {
		rows, bytes = rows+f.Rows, bytes+f.Bytes
	}
	return rows, bytes
}

// seal wraps the JSON of a manifest with its format and its checksum.
func seal(body []byte) []byte {
	format := format
	if !bytes.Contains(body, []byte(`"`+catalog.NumericRulesSetting+`":`)) && !setsLifetimes(body) {
		format = 1
	}
	return fmt.Appendf(nil, "{\"format\": %d, \"sha256\": \"%x\", \"backup\": %s}\n", format, sha256.Sum256(body), body)
}

// setsLifetimes reports whether the JSON of a manifest sets history_retention or a ttl. A search
// for the names would also find a schema of such a name in a backup of format 1.
func setsLifetimes(body []byte) bool {
	var m struct {
		Catalog struct {
			Settings map[string]string
			Tables   []struct {
				TTL       any
				Retention any `json:"history_retention"`
			}
		}
	}
	if json.Unmarshal(body, &m) != nil {
		return false
	}
	_, found := m.Catalog.Settings[catalog.HistoryRetentionSetting]
	for _, t := range m.Catalog.Tables {
		found = found || t.TTL != nil || t.Retention != nil
	}
	return found
}

func (m *manifest) encode() ([]byte, error) {
	body, err := json.MarshalIndent(m, "", " ")
	return seal(body), err
}

func decodeManifest(text []byte) (*manifest, error) {
	var sealed struct {
		Format int
		Backup json.RawMessage
	}
	if err := json.Unmarshal(text, &sealed); err != nil {
		return nil, fmt.Errorf("it is not complete JSON: %w", err)
	}
	if sealed.Format > format {
		return nil, fmt.Errorf("it has format %d, and this release reads formats up to %d; use a newer release", sealed.Format, format)
	}
	if !bytes.Equal(text, seal(sealed.Backup)) {
		return nil, errors.New("its checksum does not match")
	}
	m := &manifest{}
	if err := json.Unmarshal(sealed.Backup, m); err != nil {
		return nil, err
	}
	if m.Catalog == nil {
		return nil, errors.New("it has no catalog")
	}
	return m, nil
}
