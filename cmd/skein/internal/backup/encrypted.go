package backup

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"time"

	"skein/cmd/skein/internal/backupstore"
	"skein/internal/cli/client"
	"skein/internal/files/store"
	"skein/sqlstate"
)

// header is the public part of an encrypted manifest. It has what is needed to list, verify, reuse and prune.
type header struct {
	// Name is that of the file, so that no other manifest passes in its place.
	Name    string    `json:"name"`
	Taken   time.Time `json:"taken"`
	Release string    `json:"release"`
	Cluster string    `json:"cluster_id"`
	// Recipients is their fingerprint.
	Recipients string `json:"recipients"`
	Chain      *Chain `json:"chain,omitempty"`
	// Tables have no names.
	Tables   []*rows `json:"tables"`
	Excluded int     `json:"excluded,omitempty"`
	// Oversized says that a definition is too large to restore.
	Oversized bool `json:"oversized,omitempty"`
	// NeededVersion and AllowsDeletions are as in the manifest.
	NeededVersion   int  `json:"needed_version,omitempty"`
	AllowsDeletions bool `json:"allows_deletions,omitempty"`
}

// encryption is how an encrypted manifest is stored. The document's body is the whole manifest.
type encryption struct {
	header
	document *backupstore.Document
}

// encodeFor returns the text of a manifest that has its name. It encrypts if the store has recipients.
func encodeFor(s *backupstore.Store, m *manifest) ([]byte, error) {
	if !s.Keys().Encrypts() {
		return m.encode()
	}
	h := header{Name: m.name, Taken: m.Taken, Release: m.Release, Cluster: m.cluster(), Recipients: s.Keys().Fingerprint(), Chain: m.Chain, Excluded: len(m.Excluded)}
	h.Oversized, h.AllowsDeletions = checkSizes(m.Catalog) != nil, m.AllowsDeletions
	for _, t := range m.Tables {
		h.Tables = append(h.Tables, &rows{ID: t.ID, Materialized: t.Materialized, Files: t.Files, Inventory: t.Inventory})
	}
	m.NeededVersion = neededVersion(m.Catalog)
	if m.needsFormat6() {
		h.NeededVersion = m.NeededVersion
		return s.SealAs(statedVersionFormat, h, m)
	}
	if needsFormat5(m.Catalog) {
		return s.SealAs(5, h, m)
	}
	return s.Seal(h, m)
}

// decodeHeader returns the part of an encrypted manifest that needs no key.
func decodeHeader(url string, text []byte) (*manifest, error) {
	d, err := backupstore.ParseDocument(url, text)
	if err != nil {
		return nil, err
	}
	if !d.Encrypted() {
		return nil, unusableManifest(url, errors.New("it lacks its encrypted part"))
	}
	e := &encryption{document: d}
	if err := d.Header(&e.header); err != nil {
		return nil, err
	}
	if e.Name != path.Base(url) {
		return nil, unusableManifest(url, fmt.Errorf("it was written as %q", e.Name))
	}
	if err := checkStatedVersion(e.NeededVersion); err != nil {
		return nil, unusableManifest(url, err)
	}
	return &manifest{encrypted: e, Taken: e.Taken, Release: e.Release, Chain: e.Chain, Tables: e.Tables, AllowsDeletions: e.AllowsDeletions}, nil
}

// decrypt completes a manifest of which only the header has been read.
func (l *location) decrypt(m *manifest) error {
	if m.Catalog != nil {
		return nil
	}
	whole := manifest{name: m.name, encrypted: m.encrypted}
	if err := l.store.Body(m.encrypted.document, &whole); err != nil {
		return err
	}
	if err := whole.checkCatalog(); err != nil {
		return unusableManifest(l.root+m.name, err)
	}
	*m = whole
	return nil
}

// cluster returns the id of the cluster that was backed up.
func (m *manifest) cluster() string {
	if m.encrypted != nil {
		return m.encrypted.Cluster
	}
	return m.Catalog.ClusterID
}

// recipients returns the fingerprint of the recipients, or "" for an unencrypted backup.
func (m *manifest) recipients() string {
	if m.encrypted != nil {
		return m.encrypted.Recipients
	}
	return ""
}

func (m *manifest) excludedCount() int {
	if m.encrypted != nil {
		return m.encrypted.Excluded
	}
	return len(m.Excluded)
}

// checkRestorable is checkSizes for a manifest that may not have been decrypted.
func (m *manifest) checkRestorable() error {
	if m.Catalog != nil {
		return checkSizes(m.Catalog)
	} else if m.encrypted.Oversized {
		return errors.New("it has a definition that is too large to restore")
	}
	return nil
}

// fetchSecret asks the cluster for the secret that blindKey needs.
func (b *backup) fetchSecret(ctx context.Context, c *client.Client) error {
	if !b.Keys.Encrypts() {
		return nil
	}
	body, err := c.Action(ctx, "skein.backup_secret")
	if sqlstate.CodeOf(err) == sqlstate.InvalidParameter { // The gateway does not know the action.
		return sqlstate.New(sqlstate.FeatureNotSupported, "the gateway's release cannot take an encrypted backup").WithHint("Upgrade the gateway first.")
	}
	if err == nil {
		err = json.Unmarshal(body, &b.secret)
	}
	if err == nil && len(b.secret) < sha256.Size {
		err = errors.New("it is too short")
	}
	if err != nil {
		return fmt.Errorf("reading the cluster's secret for the names of encrypted files: %w", err)
	}
	return nil
}

// blindKey returns a hash of rows or of columns as the location may show it. With the plain hash, anybody could confirm
// a guess about an encrypted backup. The result depends on the recipients, so no file is shared with a backup for others.
func (b *backup) blindKey(key string) string {
	if !b.Keys.Encrypts() {
		return key
	}
	mac := hmac.New(sha256.New, b.secret)
	fmt.Fprintln(mac, b.Keys.Fingerprint(), key)
	return hex.EncodeToString(mac.Sum(nil)[:keyBytes])
}

// removeNamedFolders removes the empty folders of unencrypted backups from an encrypted location, because they show
// the names of tables. The next pruning tries again after a failure.
func (l *location) removeNamedFolders() {
	if !l.store.Keys().Encrypts() || store.IsObject(l.root) {
		return
	}
	entries, _ := os.ReadDir(l.root + "data")
	for _, e := range entries {
		if e.IsDir() && isNamedFolder(e.Name()) {
			_ = os.Remove(l.root + "data/" + e.Name()) // It fails for a folder that still has files.
		}
	}
}
