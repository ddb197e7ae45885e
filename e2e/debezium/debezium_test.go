package debezium

import (
	"testing"

	"skein/e2e/internal/harness"
)

// TestDebezium runs its phases in order on one pipeline, because Java takes most of the time to start.
func TestDebezium(t *testing.T) {
	p := &pipeline{startSource(t), harness.StartDev(t, ":memory:", "--postgres", "127.0.0.1:0")}
	w := newWorkload()
	p.SQL(w.transactions(*changes)...)
	p.SQL(overlapped.create(), "INSERT INTO overlapped VALUES (1, 'old'), (2, 'old'), (3, 'old')")
	open := p.startConnectors(t, "UPDATE overlapped SET note = 'new' WHERE id = 1; DELETE FROM overlapped WHERE id = 2")

	t.Run("write during the snapshot", func(t *testing.T) { testOverlap(t, p, open) })
	t.Run("live", func(t *testing.T) { testLive(t, p, w) })
	t.Run("losses", func(t *testing.T) { testLosses(t, p) })
	t.Run("added partitions", func(t *testing.T) { testAddedPartitions(t, p, w) })
}

// testLive follows the workload through a kill of all consumers, and through new columns.
func testLive(t *testing.T, p *pipeline, w *workload) {
	replicas := []*replica{
		{schema: "envelope", connector: "envelope", flags: "--debezium"},
		{schema: "created", connector: "envelope", flags: "--debezium --create --add-columns"},
		{schema: "bare", connector: "bare", flags: "--debezium --debezium-decimals base64"},
		{schema: "lossless", connector: "lossless", flags: "--debezium --add-columns"},
		{schema: "flattened", connector: "flattened", flags: "--upsert --add-columns"},
		{schema: "rewritten", connector: "rewritten", flags: "--upsert --delete-when __deleted"},
		{schema: "annotated", connector: "annotated", flags: "--upsert --delete-when __op=d"},
	}
	for _, r := range replicas {
		r.create(t, p, tables...)
		r.consume(t, tables...)
	}
	p.SQL(w.transactions(*changes)...)
	p.awaitSent(t)
	for _, r := range replicas {
		r.awaitEnd(t, accounts.name)
		if !r.has("--add-columns") {
			r.sql(t, addColumns())
		}
	}

	p.SQL(w.addColumns())
	for _, r := range replicas {
		p.SQL(w.transactions(*changes/len(replicas) + 1)...)
		r.kill()
		r.consume(t, tables...)
	}
	p.awaitSent(t)
	for _, r := range replicas {
		t.Run(r.schema, func(t *testing.T) { r.expectSource(t, tables...) })
	}
}

// overlapped is changed by a transaction that is open during the snapshot.
var overlapped = table{name: "overlapped", key: id, columns: []column{{name: "note", definition: "text"}}}

// testOverlap checks changes that follow the snapshot, although their position in the source's log is lower.
func testOverlap(t *testing.T, p *pipeline, open transaction) {
	r := &replica{schema: "overlap", connector: "envelope", flags: "--debezium --version-by position"}
	r.create(t, p, overlapped)
	r.consume(t, overlapped)
	r.awaitEnd(t, overlapped.name)
	open.commit(t)
	p.awaitSent(t)
	r.expectSource(t, overlapped)
}

// testAddedPartitions reads whole topics in which the changes of a key lie in two partitions.
func testAddedPartitions(t *testing.T, p *pipeline, w *workload) {
	p.addPartitions(t)
	p.SQL(w.transactions(2 * *changes)...)
	p.awaitSent(t)
	for _, r := range []*replica{
		{schema: "by_position", connector: "envelope", flags: "--debezium --version-by position"},
		{schema: "by_position_bare", connector: "bare", flags: "--debezium --debezium-decimals base64 --version-by position"},
		{schema: "by_time", connector: "flattened", flags: "--upsert --version-by time"},
		{schema: "by_field", connector: "annotated", flags: "--upsert --delete-when __deleted --version-by field:__lsn"},
	} {
		t.Run(r.schema, func(t *testing.T) {
			r.create(t, p, w.tables...)
			r.consume(t, tables...)
			r.expectSource(t, tables...)
		})
	}
}
