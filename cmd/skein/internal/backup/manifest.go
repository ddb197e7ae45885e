package backup

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/internal/metastore"
)

// manifest describes one complete backup.
type manifest struct {
	name      string      // in its location
	encrypted *encryption // nil unless it was read from an encrypted file

	Taken   time.Time `json:"taken"`
	Release string    `json:"release"` // of the command that wrote it
	// NeededVersion is the lowest compatibility version that can hold the catalog, or 0 in the formats 1 to 5.
	NeededVersion int     `json:"needed_version,omitempty"`
	Tables        []*rows `json:"tables"`
	// AllowsDeletions says that later backups to the location may list files with deleted rows. See chooseLayout.
	AllowsDeletions bool `json:"allows_deletions,omitempty"`
	// Chain is set in the base backups of an archive.
	Chain *Chain `json:"chain,omitempty"`
	// Excluded names the tables and views that were left out. Catalog lacks them.
	Excluded []string `json:"excluded,omitempty"`
	// Patterns has the values of --exclude in a base backup. They also apply to the tables of later moments.
	Patterns []string `json:"patterns,omitempty"`
	// Catalog has the definitions, the users and the settings.
	Catalog *metastore.MetaSnapshot `json:"catalog"`
}

// rows lists the files of a table.
type rows struct {
	ID     catalog.TableID `json:"id"`
	Schema string          `json:"schema,omitempty"`
	Name   string          `json:"name,omitempty"`
	// Materialized marks a materialized view. Earlier releases store no rows of those, and ignore them.
	Materialized bool   `json:"materialized,omitempty"`
	Files        []file `json:"files"`
	// Inventory serves only the next backup. It is nil where the files have no Source.
	Inventory *inventory `json:"inventory,omitempty"`
}

// file is an Arrow IPC file with some rows of a table.
type file = backupstore.File

// keyOf identifies the rows of a file. Files with one key may differ in the order of the rows.
func keyOf(f file) string {
	key, _, _ := strings.Cut(strings.TrimSuffix(path.Base(f.Path), ".arrow"), "-")
	return key
}

// filesOf returns the stored files that a restore of some tables reads: those with rows, and those with deletions.
func filesOf(tables []*rows) (files []file) {
	for _, t := range tables {
		for _, f := range t.Files {
			files = append(files, f.Whole())
			if f.Deleted != nil {
				files = append(files, f.Deleted.Flags)
			}
		}
	}
	return files
}

func (m *manifest) files() []file { return filesOf(m.Tables) }

// filesAndIDs also returns the lists of row ids, which only a later backup reads.
func (m *manifest) filesAndIDs() []file {
	files := m.files()
	for _, t := range m.Tables {
		for _, f := range t.Files {
			if f.Source != nil && f.Source.IDs != nil {
				files = append(files, *f.Source.IDs)
			}
		}
	}
	return files
}

// pathsWithDeletions returns the paths of the files that have deletions, and of those deletions. No other copy can stand
// in for such a file, because deletions go by position, and the copy may have its rows in another order.
func (m *manifest) pathsWithDeletions() map[string]bool {
	paths := map[string]bool{}
	for _, t := range m.Tables {
		for _, f := range t.Files {
			if f.Deleted != nil {
				paths[f.Path], paths[f.Deleted.Flags.Path] = true, true
			}
		}
	}
	return paths
}

func totals(files []file) (rows, bytes int64) {
	for _, f := range files {
		rows, bytes = rows+f.Rows, bytes+f.Bytes
	}
	return rows, bytes
}

// seal wraps the JSON of a manifest with a format and its checksum.
func seal(format int, body []byte) []byte {
	return backupstore.Envelope(format, "backup", body)
}

func (m *manifest) encode() ([]byte, error) {
	m.NeededVersion = neededVersion(m.Catalog)
	body, err := json.MarshalIndent(m, "", " ")
	return seal(formatOf(m, body), body), err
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
	if !bytes.Equal(text, seal(sealed.Format, sealed.Backup)) {
		return nil, errors.New("its checksum does not match")
	}
	m := &manifest{}
	undecoded := json.Unmarshal(sealed.Backup, m) // A later version may have types that this one cannot decode.
	if err := cmp.Or(checkStatedVersion(m.NeededVersion), undecoded); err != nil {
		return nil, err
	}
	if err := m.checkCatalog(); err != nil {
		return nil, err
	}
	// A format before 6 can be too low without any damage: a release that backs up a newer cluster does not know its features.
	tooLow := sealed.Format < 1 || m.needsFormat6() && sealed.Format < statedVersionFormat
	if tooLow || sealed.Format > formatOf(m, sealed.Backup) {
		return nil, fmt.Errorf("it does not have format %d, which it states", sealed.Format)
	}
	return m, nil
}

func (m *manifest) checkCatalog() error {
	if m.Catalog == nil {
		return errors.New("it has no catalog")
	}
	return checkObjects(m.Catalog)
}
