package mirror

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"skein/internal/base/sqllex"
	"skein/internal/cli/client"
	"skein/sqlstate"
)

const (
	stateTable = "skein_mirrors"
	entryTable = "skein_mirror_tables"
	// selectionID is the id of the row of entryTable that has the selection.
	selectionID = ""
)

// store is a session in Skein, with the state that it has read or written.
type store struct {
	*target
	state state
	// claim is "" for the coordinator's session. A job's session reads and stores only the entries with its claim.
	claim string
	// stored has the definitions in entryTable by their ids.
	stored map[string]string
	// touched has the entries that the next commit stores. If all is set, the commit stores every entry that differs.
	touched []*entry
	all     bool
}

func (t *store) stateSchema() string    { return cmp.Or(t.options.Schema, "public") }
func (t *store) stateTableName() string { return sqllex.QuoteName(t.stateSchema(), stateTable) }
func (t *store) entryTableName() string { return sqllex.QuoteName(t.stateSchema(), entryTable) }

// reload rolls back, and reads the state. The coordinator's FOR UPDATE waits for any transaction of an earlier attempt
// that still holds the row, so the result shows whether that transaction committed.
func (t *store) reload(ctx context.Context) error {
	if err := t.rollback(ctx); err != nil {
		return err
	}
	if t.claim != "" {
		return t.readEntries(ctx)
	}
	return t.read(ctx, " FOR UPDATE")
}

func (t *store) read(ctx context.Context, locking string) error {
	rows, err := t.query(ctx, "SELECT revision, position, (extract(epoch FROM current_as_of) * 1000)::bigint, definition FROM "+t.stateTableName()+
		" WHERE name = "+sqllex.QuoteString(t.options.Name)+locking, nil)
	if err != nil && !undefined(err) {
		return err
	}
	t.state, t.stored, t.touched, t.all = state{}, map[string]string{}, nil, false
	if len(rows) == 0 {
		return nil
	}
	s, r := &t.state, rows[0]
	var millis int64
	_, err = fmt.Sscan(r[0].text+" "+r[2].text, &s.revision, &millis)
	s.current = time.UnixMilli(millis)
	if cmp.Or(err, s.position.Scan(r[1].text), s.decode([]byte(r[3].text))) != nil {
		return t.damaged()
	}
	if s.Version == 1 {
		return nil
	}
	return t.readEntries(ctx)
}

func (t *store) damaged() error {
	return sqlstate.New(sqlstate.DataCorrupted, "the rows of mirror %s in %s and %s are damaged, or from a newer release", t.options.Name, t.stateTableName(), t.entryTableName()).
		WithHint("Restore both tables from one backup.")
}

func (t *store) readEntries(ctx context.Context) error {
	rows, err := t.query(ctx, "SELECT id, definition FROM "+t.entryTableName()+" WHERE mirror = $1 AND ($2 IN ('', claim) OR id = '') ORDER BY source, id", parameters(t.options.Name, t.claim))
	if err != nil && !undefined(err) {
		return err
	}
	t.state.entries, t.state.Selection, t.stored, t.touched, t.all = nil, selection{}, map[string]string{}, nil, false
	for _, r := range rows {
		var into any = &t.state.Selection
		t.stored[r[0].text] = r[1].text
		if r[0].text != selectionID {
			e := &entry{}
			t.state.entries, into = append(t.state.entries, e), e
		}
		if json.Unmarshal([]byte(r[1].text), into) != nil {
			return t.damaged()
		}
	}
	if t.stored[selectionID] == "" {
		return t.damaged()
	}
	return nil
}

func (t *store) createStateTables(ctx context.Context) error {
	ids, err := t.tableIDs(ctx)
	create := func(name, columns string) {
		if err == nil && ids[client.Table{Schema: t.stateSchema(), Name: name}] == "" {
			if err = t.createSchema(ctx, t.stateSchema()); err == nil {
				err = t.exec(ctx, "CREATE TABLE IF NOT EXISTS %s (%s)", sqllex.QuoteName(t.stateSchema(), name), columns)
			}
		}
	}
	create(stateTable, "name text PRIMARY KEY, id text NOT NULL, revision bigint NOT NULL, position text NOT NULL, current_as_of timestamptz NOT NULL, definition text NOT NULL")
	if t.finalized {
		create(entryTable, `mirror text, id text, table_schema text, table_name text, source text, state text, current_as_of timestamptz,
			detail text, claim text, definition text NOT NULL, PRIMARY KEY (mirror, id)`)
	}
	if err == nil {
		t.state.HomeID, err = t.tableID(ctx, client.Table{Schema: t.stateSchema(), Name: stateTable})
	}
	return err
}

// begin starts a transaction unless one is open. It locks the mirror's row, or a job's claimed entries, and fails with
// errRestart if the revision or the claim has changed. This fences off a session whose state is stale.
func (t *store) begin(ctx context.Context) error {
	if t.open {
		return nil
	}
	t.open = true
	if err := t.exec(ctx, "BEGIN"); err != nil || t.state.revision == 0 {
		return err
	}
	var rows []row
	var err error
	var ours bool
	if t.claim == "" {
		rows, err = t.query(ctx, "SELECT revision FROM "+t.stateTableName()+" WHERE name = $1 AND id = $2 FOR UPDATE", parameters(t.options.Name, t.state.ID))
		ours = len(rows) == 1 && rows[0][0].text == strconv.FormatInt(t.state.revision, 10)
	} else {
		rows, err = t.query(ctx, "SELECT id FROM "+t.entryTableName()+" WHERE mirror = $1 AND claim = $2 FOR UPDATE", parameters(t.options.Name, t.claim))
		ours = len(rows) == len(t.state.entries)
	}
	if err == nil && !ours {
		return fmt.Errorf("another session has changed the mirror's row in %s: %w", t.stateTableName(), errRestart)
	}
	return err
}

func (t *store) save(ctx context.Context) error {
	if err := t.begin(ctx); err != nil {
		return err
	}
	t.all = true
	return t.commit(ctx)
}

// commit stores the position and the touched entries, and commits. After an error the cached state is invalid until
// reload.
func (t *store) commit(ctx context.Context) (err error) {
	if t.finalized {
		err = t.writeEntries(ctx)
	}
	if err == nil && t.claim == "" {
		err = t.writeHeader(ctx)
	}
	if err != nil {
		return fmt.Errorf("storing the state in %s: %w", t.stateTableName(), err)
	}
	if err := t.exec(ctx, "COMMIT"); err != nil {
		return err
	}
	t.state.revision++
	t.open, t.touched, t.all = false, nil, false
	return nil
}

func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

func (t *store) writeHeader(ctx context.Context) error {
	s := &t.state
	definition, err := s.encode(t.format)
	if err != nil {
		return err
	}
	statement := "UPDATE " + t.stateTableName() + " SET revision = $3, position = $4, current_as_of = $5, definition = $6 WHERE name = $1 AND id = $2"
	if s.revision == 0 {
		statement = "INSERT INTO " + t.stateTableName() + " (name, id, revision, position, current_as_of, definition) VALUES ($1, $2, $3, $4, $5, $6)"
	}
	_, err = t.ExecWith(ctx, statement, parameters(t.options.Name, s.ID, strconv.FormatInt(s.revision+1, 10), s.position.String(), timeText(s.current), string(definition)))
	return err
}

// entryRows describes entryTable for an ingest.
var entryRows = &table{Name: entryTable, Columns: []column{{Name: "id"}, {Name: "mirror"}, {Name: "definition"}, {Name: "table_schema"}, {Name: "table_name"},
	{Name: "source"}, {Name: "state"}, {Name: "detail"}, {Name: "claim"}, {Name: "current_as_of"}}}

func (t *store) writeEntries(ctx context.Context) error {
	var ids, rows []row
	put := func(id string, value any, others ...string) {
		definition, _ := json.Marshal(value) // these types have no value that fails
		if t.stored[id] == string(definition) {
			return
		}
		t.stored[id] = string(definition)
		r := make(row, len(entryRows.Columns))
		for i, text := range append([]string{id, t.options.Name, string(definition)}, others...) {
			if text != "" || i == 0 {
				r[i] = cell{text, present}
			}
		}
		ids, rows = append(ids, r[:1]), append(rows, r)
	}
	if t.all {
		t.touched = t.state.entries
		put(selectionID, t.state.Selection)
		for id := range t.stored {
			if id != selectionID && !slices.ContainsFunc(t.touched, func(e *entry) bool { return e.ID == id }) {
				ids = append(ids, row{{id, present}})
				delete(t.stored, id)
			}
		}
	}
	for _, e := range t.touched {
		name, asOf := t.options.targetOf(e.Source), ""
		if !e.AsOf.IsZero() {
			asOf = timeText(e.AsOf)
		}
		put(e.ID, e, name.Schema, name.Name, e.String(), string(e.State), e.Detail, e.Claim, asOf)
	}
	if len(ids) == 0 {
		return nil
	}
	statement := "DELETE FROM " + t.entryTableName() + " WHERE mirror = " + sqllex.QuoteString(t.options.Name)
	if t.state.revision == 0 { // A deleted row of stateTable may have left entries.
		if err := t.exec(ctx, "%s", statement); err != nil {
			return err
		}
	} else if _, err := t.ExecWith(ctx, statement+" AND id = ANY ($1::text[])", parameterLists(ids)); err != nil {
		return err
	}
	return t.ingest(ctx, client.Table{Schema: t.stateSchema(), Name: entryTable}, readerOf(entryRows, rows))
}

// deleteState releases the tables, and removes the state and the staging tables.
func (t *store) deleteState(ctx context.Context) error {
	if err := t.dropStaging(ctx, nil); err != nil {
		return err
	}
	marked, err := t.markedTables(ctx)
	if err = cmp.Or(err, t.begin(ctx)); err != nil {
		return err
	}
	for name := range marked {
		if err := t.release(ctx, name); err != nil {
			return err
		}
	}
	name := sqllex.QuoteString(t.options.Name)
	if t.state.Version > 1 {
		if err := t.exec(ctx, "DELETE FROM %s WHERE mirror = %s", t.entryTableName(), name); err != nil {
			return err
		}
	}
	if err := t.exec(ctx, "DELETE FROM %s WHERE name = %s", t.stateTableName(), name); err != nil {
		return err
	}
	return t.exec(ctx, "COMMIT")
}
