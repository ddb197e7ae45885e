package backup

import (
	"bytes"
	"slices"

	"skein/catalog"
	"skein/cmd/skein/internal/backupstore"
	"skein/gateway/auth"
	"skein/internal/base/compat"
	"skein/internal/metastore"
	"skein/internal/privilege"
	"skein/internal/proto/staging"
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
//   - Format 6 states the compatibility version that the definitions need, so a new function or option needs no new format.
//     It also adds the deletions of files.
const format = backupstore.NewestFormat

// statedVersionFormat is the first format with manifest.NeededVersion.
const statedVersionFormat = 6

// formatOf returns the lowest format that holds a manifest, whose JSON is body.
//
// A manifest's checksum does not cover its format, so decodeManifest refuses one that states more than this answer.
// A lower answer for a released backup would thus make that backup unreadable. The conditions of the released formats
// therefore name their own versions, functions and extensions, and ask neither a gate nor a table of today's build.
// TestManifestsOfRelease06 checks the answers. Package minversion covers all later definitions.
func formatOf(m *manifest, body []byte) int {
	switch {
	case m.needsFormat6():
		return statedVersionFormat
	case needsFormat5(m.Catalog):
		return 5
	case m.Chain != nil || accessNeedsFormat4(m.Catalog, body) || definitionsNeedFormat4(m.Catalog, body):
		return 4
	case accessNeedsFormat3(m.Catalog) || contentNeedsFormat3(m):
		return 3
	case accessNeedsFormat2(m.Catalog) || contentNeedsFormat2(m, body):
		return 2
	}
	return 1
}

func (m *manifest) needsFormat6() bool {
	return m.NeededVersion != 0 || len(m.pathsWithDeletions()) > 0
}

// hasVersion6 reports whether a cluster has finalized its upgrade to release 0.6, or was created by that release or a later one.
func hasVersion6(c compat.Cluster) bool { return c.Active >= 6 }

func needsFormat5(c *metastore.MetaSnapshot) bool {
	newOptions := slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool { return t.HasSortKey() || t.AllReplicas || isDashboardView(t) })
	newTables := newOptions || hasGatedRefresh(c) || hasIndexMethods(c)
	newTypes := hasNumerics(c) || staging.HasOIDs(slices.Concat(c.Tables, c.Views), c.Objects)
	newSQL := hasGatedSQL(c) || slices.ContainsFunc(c.Objects, (*catalog.Object).IsMacro)
	return newTables || newTypes || newSQL
}

func accessNeedsFormat4(c *metastore.MetaSnapshot, body []byte) bool {
	policy := c.Policy.OrInitial()
	signalBackend := bytes.Contains(body, []byte(`"`+privilege.SignalBackend+`"`))
	userOptions := slices.ContainsFunc(c.Users, func(u metastore.User) bool { return u.NoInherit || u.ValidUntil != nil })
	anonymousSettings := len(policy.SettingsOf(privilege.Anonymous)) > 0
	newRoles := signalBackend || userOptions || anonymousSettings
	revokedFromPublic := slices.ContainsFunc(policy.Defaults, privilege.Default.Closes)
	definers := slices.ContainsFunc(c.Objects, (*catalog.Object).IsDefiner)
	return newRoles || revokedFromPublic || definers || policy.InitialSchemaDropped
}

func definitionsNeedFormat4(c *metastore.MetaSnapshot, body []byte) bool {
	newTables := slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool {
		liveDefaults := slices.ContainsFunc(t.Callers(), catalog.Caller.IsLive)
		return liveDefaults || t.HasDeferrable() || t.Maintained()
	})
	newObjects := slices.ContainsFunc(c.Objects, func(o *catalog.Object) bool {
		return isUnresolved(o) || o.Domain != nil || o.ExtensionName() != ""
	})
	declarations := slices.ContainsFunc(slices.Concat(c.Tables, c.Views), (*catalog.Table).HasDeclarations)
	return newTables || newObjects || declarations || namesRules(body)
}

func accessNeedsFormat3(c *metastore.MetaSnapshot) bool {
	singleSignOn := slices.ContainsFunc(c.Users, func(u metastore.User) bool { return u.Link != nil })
	return singleSignOn || usesRowSecurity(c) || usesColumnGrants(c)
}

func contentNeedsFormat3(m *manifest) bool {
	c := m.Catalog
	tablesCallFunctions := called(c.Tables...) != nil
	infiniteIntervals := slices.ContainsFunc(m.files(), func(f file) bool { return f.InfiniteInterval })
	searchPaths := slices.ContainsFunc(c.Objects, func(o *catalog.Object) bool { return o.Function != nil && o.Function.SearchPath != nil })
	lakeSources := slices.ContainsFunc(slices.Concat(c.Tables, c.Views), func(t *catalog.Table) bool { return staging.HasLakeSources(t, nil) }) ||
		slices.ContainsFunc(c.Objects, func(o *catalog.Object) bool { return staging.HasLakeSources(nil, o) })
	return tablesCallFunctions || infiniteIntervals || searchPaths || lakeSources
}

func accessNeedsFormat2(c *metastore.MetaSnapshot) bool {
	policy := c.Policy.OrInitial()
	userOptions := slices.ContainsFunc(c.Users, func(u metastore.User) bool {
		return u.ConnectionLimit != nil || auth.Secret(u.PasswordHash).HasVerifier()
	})
	backupRole := slices.ContainsFunc(policy.Members, func(m privilege.Membership) bool {
		return m.Role == privilege.Backup || m.Member == privilege.Backup
	})
	objectDefaults := slices.ContainsFunc(policy.Defaults, func(d privilege.Default) bool { return d.Kind.Open() })
	return userOptions || backupRole || objectDefaults || len(policy.Settings) > 0
}

func contentNeedsFormat2(m *manifest, body []byte) bool {
	c := m.Catalog
	_, retention := c.Settings[catalog.HistoryRetentionSetting]
	numericRules := bytes.Contains(body, []byte(`"`+catalog.NumericRulesSetting+`":`))
	newSettings := retention || numericRules
	newTables := slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool {
		indexedView := t.View != nil && len(t.Indexes) > 0
		computedIndex := slices.ContainsFunc(t.Indexes, catalog.Index.Computed)
		return indexedView || computedIndex || t.TTL != nil || t.HistoryRetention != nil
	})
	infinities := slices.ContainsFunc(m.files(), func(f file) bool { return f.Infinite })
	return newSettings || newTables || infinities || len(c.Objects) > 0
}

// hasIndexMethods reports whether a catalog has the index methods of release 0.6, or their extensions.
func hasIndexMethods(c *metastore.MetaSnapshot) bool {
	isExtension := func(o *catalog.Object) bool {
		return o.ExtensionName() == "pg_trgm" || o.ExtensionName() == "btree_gin"
	}
	return slices.ContainsFunc(c.Tables, func(t *catalog.Table) bool { return slices.ContainsFunc(t.Indexes, catalog.Index.Keyless) }) ||
		slices.ContainsFunc(c.Objects, isExtension)
}

// namesRules reports whether stored SQL begins with a comment that release 0.4 would ignore.
func namesRules(body []byte) bool {
	return slices.ContainsFunc([]string{"value_rules=postgresql", "integer_division=off", "column_names=preserve", "dialect=duckdb"},
		func(word string) bool { return bytes.Contains(body, []byte(word)) })
}
