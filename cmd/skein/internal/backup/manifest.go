package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/gateway/auth"
	"skein/internal/metastore"
	"skein/internal/opclass"
	"skein/internal/privilege"
	"skein/internal/staging"
)

// format is the version of the manifest and of the location's layout. It changes when an older release would misread
// the catalog's JSON. A backup uses the lowest format that can hold it.
//
//   - Format 2 adds numeric rules, history_retention, infinity, ttl, functions, types, computed indexes, indexes of
//     materialized views, SCRAM verifiers and the role pg_backup.
//   - Format 3 adds infinite intervals, functions in table definitions, row-level security, column grants, the search
//     paths of functions, and the columns of lake tables in views and functions.
//   - Format 4 adds declared types, written defaults, index options, deferrable constraints, and stored SQL with PostgreSQL's rules for values.
//     It also adds domains, extensions, SECURITY DEFINER, live defaults, NOINHERIT and VALID UNTIL.
//     Unresolved bodies, default privileges revoked from PUBLIC, a dropped schema public and settings of the anonymous user need it too.
//     So do the role pg_signal_backend, the refresh options of materialized views, encryption, and the base backups of an archive.
//   - Format 5 adds the type numeric, whose values are text in the files, and stored SQL whose numbers have their own scales.
//     It also adds sort keys, rollups, the time zones of paused views, the index methods gin, gist and brin, and what gatedSQL matches.
const format = backupstore.NewestFormat

// manifest describes one complete backup.
type manifest struct {
	name      string      // in its location
	encrypted *encryption // nil unless it was read from an encrypted file

	Taken   time.Time `json:"taken"`
	Release string    `json:"release"` // of the command that wrote it
	Tables  []*rows   `json:"tables"`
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
}

// file is an Arrow IPC file with some rows of a table.
type file = backupstore.File

// keyOf identifies the rows of a file. Files with one key may differ in the order of the rows.
func keyOf(f file) string {
	key, _, _ := strings.Cut(strings.TrimSuffix(path.Base(f.Path), ".arrow"), "-")
	return key
}

func filesOf(tables []*rows) (files []file) {
	for _, t := range tables {
		files = append(files, t.Files...)
	}
	return files
}

func (m *manifest) files() []file { return filesOf(m.Tables) }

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

func needsFormat5(c *metastore.MetaSnapshot) bool {
	hasNewOption := func(t *catalog.Table) bool { return t.HasSortKey() || t.AllReplicas || isDashboardView(t) }
	return hasNumerics(c) || hasGatedSQL(c) || hasGatedRefresh(c) || hasIndexMethods(c) || slices.ContainsFunc(c.Tables, hasNewOption) ||
		staging.HasOIDs(slices.Concat(c.Tables, c.Views), c.Objects) ||
		slices.ContainsFunc(c.Objects, (*catalog.Object).IsMacro)
}

// formatOf returns the lowest format that holds a manifest, whose JSON is body.
func formatOf(m *manifest, body []byte) int {
	if needsFormat5(m.Catalog) {
		return 5
	}
	if m.Chain != nil || bytes.Contains(body, []byte(`"`+privilege.SignalBackend+`"`)) {
		return 4
	}
	if p := m.Catalog.Policy.OrInitial(); p.InitialSchemaDropped || len(p.SettingsOf(privilege.Anonymous)) > 0 {
		return 4
	}
	if slices.ContainsFunc(m.Catalog.Objects, (*catalog.Object).IsDefiner) || slices.ContainsFunc(m.Catalog.Policy.OrInitial().Defaults, privilege.Default.Closes) ||
		slices.ContainsFunc(m.Catalog.Objects, isUnresolved) ||
		slices.ContainsFunc(m.Catalog.Tables, func(t *catalog.Table) bool { return slices.ContainsFunc(t.Callers(), catalog.Caller.IsLive) }) ||
		slices.ContainsFunc(m.Catalog.Users, func(u metastore.User) bool { return u.NoInherit || u.ValidUntil != nil }) {
		return 4
	}
	if slices.ContainsFunc(slices.Concat(m.Catalog.Tables, m.Catalog.Views), (*catalog.Table).HasDeclarations) || namesRules(body) {
		return 4
	}
	if slices.ContainsFunc(m.Catalog.Tables, (*catalog.Table).HasDeferrable) || slices.ContainsFunc(m.Catalog.Tables, (*catalog.Table).Maintained) {
		return 4
	}
	if slices.ContainsFunc(m.Catalog.Objects, func(o *catalog.Object) bool { return o.Domain != nil || o.ExtensionName() != "" }) {
		return 4
	}
	if slices.ContainsFunc(m.Catalog.Users, func(u metastore.User) bool { return u.Link != nil }) {
		return 3
	}
	if usesRowSecurity(m.Catalog) || usesColumnGrants(m.Catalog) || called(m.Catalog.Tables...) != nil || slices.ContainsFunc(m.files(), func(f file) bool { return f.InfiniteInterval }) ||
		slices.ContainsFunc(m.Catalog.Objects, func(o *catalog.Object) bool { return o.Function != nil && o.Function.SearchPath != nil }) {
		return 3
	}
	if slices.ContainsFunc(slices.Concat(m.Catalog.Tables, m.Catalog.Views), func(t *catalog.Table) bool { return staging.HasLakeSources(t, nil) }) ||
		slices.ContainsFunc(m.Catalog.Objects, func(o *catalog.Object) bool { return staging.HasLakeSources(nil, o) }) {
		return 3
	}
	policy := m.Catalog.Policy.OrInitial()
	_, retains := m.Catalog.Settings[catalog.HistoryRetentionSetting]
	newIndexes := slices.ContainsFunc(m.Catalog.Tables, func(t *catalog.Table) bool {
		return t.View != nil && len(t.Indexes) > 0 || slices.ContainsFunc(t.Indexes, catalog.Index.Computed)
	})
	objects := len(m.Catalog.Objects) > 0 || slices.ContainsFunc(policy.Defaults, func(d privilege.Default) bool { return d.Kind.Open() })
	if retains || objects || newIndexes || len(policy.Settings) > 0 || slices.ContainsFunc(m.Catalog.Users, func(u metastore.User) bool { return u.ConnectionLimit != nil }) ||
		slices.ContainsFunc(m.Catalog.Users, func(u metastore.User) bool { return auth.Secret(u.PasswordHash).HasVerifier() }) ||
		slices.ContainsFunc(m.files(), func(f file) bool { return f.Infinite }) ||
		bytes.Contains(body, []byte(`"`+catalog.NumericRulesSetting+`":`)) ||
		slices.ContainsFunc(m.Catalog.Tables, func(t *catalog.Table) bool { return t.TTL != nil || t.HistoryRetention != nil }) ||
		slices.ContainsFunc(policy.Members, func(m privilege.Membership) bool { return m.Role == privilege.Backup || m.Member == privilege.Backup }) {
		return 2
	}
	return 1
}

// hasIndexMethods reports whether a catalog needs the gate compat.IndexMethods.
func hasIndexMethods(c *metastore.MetaSnapshot) bool {
	return slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool { return slices.ContainsFunc(t.Indexes, catalog.Index.Keyless) }) ||
		slices.ContainsFunc(c.Objects, func(o *catalog.Object) bool { return opclass.IsExtension(o.ExtensionName()) })
}

// namesRules reports whether stored SQL begins with a comment that release 0.4 would ignore.
func namesRules(body []byte) bool {
	return slices.ContainsFunc([]string{"value_rules=postgresql", "integer_division=off", "column_names=preserve", "dialect=duckdb"},
		func(word string) bool { return bytes.Contains(body, []byte(word)) })
}

func (m *manifest) encode() ([]byte, error) {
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
	if err := json.Unmarshal(sealed.Backup, m); err != nil {
		return nil, err
	}
	if err := m.checkCatalog(); err != nil {
		return nil, err
	}
	if sealed.Format != 1 && sealed.Format != formatOf(m, sealed.Backup) {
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
