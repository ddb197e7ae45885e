package mirrorstate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"skein/catalog"
	"skein/gateway/internal/constraint"
	"skein/gateway/system"
	"skein/internal/metastore"
	"skein/internal/privilege"
)

// endedStates are those of a table that gets no more rows from its mirror.
var endedStates = []string{"released", "dropped", "copied"}

// Times finds the time until which mirrored tables are complete. It reads each state table at most once.
type Times struct {
	meta  *metastore.MetaSnapshot
	query constraint.QueryFunc
	homes map[catalog.TableID][]*progress // by the id of catalog.MirrorsTable
}

// progress is how far one mirror has come.
type progress struct {
	name, id string
	// until holds for the tables that follow the stream.
	until time.Time
	// restored says that the state comes from a backup, so the tables have lost the option mirror until it starts again.
	restored bool
	// tables has those that do not follow the stream, and all tables of a restored mirror. It is nil if they are unknown.
	tables map[[2]string]tableProgress
}

type tableProgress struct {
	until time.Time
	ended bool
}

// definition has the fields that Times reads from the JSON of a mirror or of one of its tables.
type definition struct {
	Version         int
	HomeID, Cluster string
	// Complete is nil for a mirror of release 0.6 or earlier, which stores only current_as_of.
	Complete *time.Time
}

// NewTimes returns a Times.
func NewTimes(meta *metastore.MetaSnapshot, query constraint.QueryFunc) *Times {
	return &Times{meta: meta, query: query, homes: map[catalog.TableID][]*progress{}}
}

// Of returns the feed of a table, or the zero value if no mirror writes it.
func (s *Times) Of(ctx context.Context, t *catalog.Table) (feed system.Feed, _ error) {
	var chosen *progress
	for _, home := range metastore.TablesWith(s.meta, metastore.ListsMirrors) {
		if !s.holdsBack(home, t) {
			continue
		}
		mirrors, err := s.mirrorsIn(ctx, home)
		if err != nil {
			return system.Feed{}, err
		}
		for _, m := range mirrors {
			until, feeds := m.untilOf(t)
			if !feeds {
				continue
			}
			// A restored state may be a copy of one that is in use.
			if chosen == nil || chosen.restored && !m.restored || chosen.restored == m.restored && until.Before(feed.Until) {
				chosen, feed = m, system.Feed{Table: t, Kind: system.FedByMirror, Name: m.name, Until: until, Count: 1}
			}
		}
	}
	return feed, nil
}

// holdsBack reports whether a state counts for a table. A mirror keeps it beside its tables or in the default schema,
// and only a writer of the table can hold a rollup back.
func (s *Times) holdsBack(home, t *catalog.Table) bool {
	isInPlace := home.Schema == t.Schema || home.Schema == catalog.DefaultSchema
	return isInPlace && s.meta.AccessOf(home.ACL.OwnerName()).Table(t, privilege.Insert) == nil
}

// untilOf returns the time of a table, and whether the mirror feeds it.
func (m *progress) untilOf(t *catalog.Table) (time.Time, bool) {
	isMarked := t.Mirror != "" && t.Mirror == m.id
	table, listed := m.tables[[2]string{t.Schema, t.Name}]
	switch {
	case listed:
		return table.until, !table.ended && (isMarked || m.restored && t.Mirror == "")
	case m.tables == nil:
		return time.Time{}, isMarked
	}
	return m.until, isMarked
}

func (s *Times) mirrorsIn(ctx context.Context, home *catalog.Table) ([]*progress, error) {
	if mirrors, known := s.homes[home.ID]; known {
		return mirrors, nil
	}
	mirrors, err := s.readHome(ctx, home)
	if errors.Is(err, errTooLarge) { // The times stay unknown.
		err = nil
	}
	s.homes[home.ID] = mirrors
	return mirrors, err
}

// readHome reads the tables second, so that one which has just failed does not get a later time.
func (s *Times) readHome(ctx context.Context, home *catalog.Table) (mirrors []*progress, _ error) {
	rows, err := scan(ctx, s.query, home, nil, "name", "id", "definition")
	stored := map[string]definition{}
	for _, r := range rows {
		d := definitionOf(r)
		m := &progress{name: r.text["name"], id: r.text["id"], until: r.current}
		m.restored = d.Version > 1 && (d.HomeID != fmt.Sprint(home.ID) || d.Cluster != s.meta.ClusterID)
		if d.Complete != nil {
			m.until = *d.Complete
		}
		mirrors, stored[m.name] = append(mirrors, m), d
	}
	if err != nil || len(mirrors) == 0 {
		return mirrors, err
	}
	tables, err := s.readTables(ctx, home, slices.ContainsFunc(mirrors, func(m *progress) bool { return m.restored }))
	if err != nil {
		return mirrors, err
	}
	for _, m := range mirrors {
		m.tables = map[[2]string]tableProgress{}
		for _, r := range tables[m.name] {
			m.add(r, stored[m.name].Complete != nil)
		}
	}
	return mirrors, nil
}

// readTables returns the rows of catalog.MirrorTablesTable by their mirrors. Most tables follow the stream, and are read
// only if all is set.
func (s *Times) readTables(ctx context.Context, home *catalog.Table, all bool) (map[string][]row, error) {
	t, _ := s.meta.TableNamed(home.Schema, catalog.MirrorTablesTable)
	rows, err := scan(ctx, s.query, t, compared("<>", system.MirrorFollowing), "state", "mirror", "table_schema", "table_name", "definition")
	if err == nil && all {
		var following []row
		following, err = scan(ctx, s.query, t, compared("=", system.MirrorFollowing), "state", "mirror", "table_schema", "table_name")
		rows = append(rows, following...)
	}
	byMirror := map[string][]row{}
	for _, r := range rows {
		byMirror[r.text["mirror"]] = append(byMirror[r.text["mirror"]], r)
	}
	return byMirror, err
}

// add records a row of catalog.MirrorTablesTable. storesComplete says whether the mirror's release has that field.
func (m *progress) add(r row, storesComplete bool) {
	table := tableProgress{ended: slices.Contains(endedStates, r.text["state"])}
	switch complete := definitionOf(r).Complete; {
	case r.text["state"] == system.MirrorFollowing:
		table.until = m.until
	case complete != nil:
		table.until = *complete
	case !storesComplete:
		table.until = r.current
	}
	name := [2]string{r.text["table_schema"], r.text["table_name"]}
	if _, taken := m.tables[name]; !taken || !table.ended { // A new source table can have the name of a dropped one.
		m.tables[name] = table
	}
}

// definitionOf returns an unknown time for a row whose JSON is damaged.
func definitionOf(r row) (d definition) {
	if json.Unmarshal([]byte(r.text["definition"]), &d) != nil {
		return definition{Complete: new(time.Time)}
	}
	return d
}
