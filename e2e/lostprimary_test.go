package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"skein/catalog"
	"skein/columnar"
	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/metastore"
	"skein/internal/testing/testtier"
)

// coordinator takes a gateway's part in a commit, so that a test can stop after any step.
type coordinator struct {
	t       *testing.T
	workers *harness.Watcher // of one worker
}

// ids returns the ids of a table and of its only tablet.
func (co coordinator) ids(name string) (table, tablet uint64) {
	reply, err := co.workers.Conns[0].Meta(harness.Context(co.t), metastore.CallSnapshot, []byte("{}"), nil)
	harness.NoError(co.t, err)
	var snapshot metastore.MetaSnapshot
	harness.NoError(co.t, json.Unmarshal(reply.GetBody(), &snapshot))
	found := snapshot.Tables[slices.IndexFunc(snapshot.Tables, func(t *catalog.Table) bool { return t.Name == name })]
	return uint64(found.ID), uint64(found.Tablets[0].ID)
}

func (co coordinator) sign(txn string) []byte {
	envelope, err := co.workers.Sign(flightproto.Claims{Subject: txn, Expires: time.Now().Add(time.Minute)})
	harness.NoError(co.t, err)
	return envelope
}

// step sends a step of a transaction with one segment to a table, and returns the worker's clock.
func (co coordinator) step(name string, request *pb.TransactRequest) uint64 {
	_, request.TabletId = co.ids(name)
	request.Segments, request.Authorization = 1, co.sign(request.TransactionId)
	response, err := co.workers.Conns[0].Transact(harness.Context(co.t), request)
	harness.NoError(co.t, err)
	return response.GetClock()
}

// prepare stages a row in a table that has one BIGINT column, and prepares it. It returns the worker's clock.
func (co coordinator) prepare(txn, name string, id int64, primary uint64) uint64 {
	table, tablet := co.ids(name)
	schema := (&catalog.Table{Columns: []catalog.Column{{Name: "id", Type: catalog.BigInt}}}).ArrowSchema()
	header := &pb.WriteHeader{TransactionId: txn, TableId: table, TabletId: tablet, Authorization: co.sign(txn)}
	w, err := co.workers.Conns[0].Write(harness.Context(co.t), header, schema)
	harness.NoError(co.t, err)
	column, err := columnar.NewBuilder(catalog.PhysicalType(catalog.BigInt))
	harness.NoError(co.t, err)
	columnar.AppendFixed(column, id)
	harness.NoError(co.t, w.Send(&columnar.Batch{Len: 1, Cols: []*columnar.Vector{column.Finish()}}))
	_, err = w.Finish()
	harness.NoError(co.t, err)
	return co.step(name, &pb.TransactRequest{Step: pb.TransactRequest_PREPARE, TransactionId: txn, PrimaryTabletId: primary})
}

// The transactions are prepared after the salvage, which leaves the same state as a crash in their commit.
func TestParticipantsOfALostPrimary(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster := harness.StartClusterOf(t, 1, 1)
	cluster.AwaitAll()
	c := harness.Dial(t, cluster.Flight)
	harness.MustExec(t, c, "CREATE TABLE a (id BIGINT); CREATE TABLE b (id BIGINT PRIMARY KEY); INSERT INTO a VALUES (0); INSERT INTO b VALUES (0)")
	harness.MustExec(t, c, createHit)
	cluster.StopAll()
	flipWorkerText(t, cluster.Data[0], firstBody)
	harness.NoError(t, os.RemoveAll(cluster.Data[0]+"/raft"))
	expectAdmin(t, []string{"salvage", cluster.Data[0], "--confirm"}, 0, "lost: all rows of tablet", "VACUUM on the dropped table")
	cluster.StartAll()
	c = harness.Dial(t, cluster.Flight)
	harness.AwaitAnswer(t, c, "SELECT (SELECT count(*) FROM a) + (SELECT count(*) FROM b)", "2")
	co := coordinator{t, harness.Watch(t, cluster)}
	_, primary := co.ids("hit")
	commitOnlyInA := func(txn string, id int64) {
		at := max(co.prepare(txn, "b", id, primary), co.prepare(txn, "a", id, primary))
		co.step("a", &pb.TransactRequest{Step: pb.TransactRequest_COMMIT, TransactionId: txn, CommitTimestamp: at})
	}

	commitOnlyInA("committed", 1)
	harness.ExpectRows(t, c, "SELECT id FROM b ORDER BY id", "0", "1")

	co.prepare("unknown", "a", 2, primary)
	co.prepare("unknown", "b", 2, primary)
	for _, statement := range []string{"SELECT id FROM a", "SELECT id FROM b WHERE id = 2", "DELETE FROM b"} {
		_, err := c.Exec(harness.Context(t), statement)
		if harness.SQLState(err) != "XX001" {
			t.Fatalf("%s: %v", statement, err)
		}
		harness.NoError(t, harness.ContainsAll(err.Error(), "tablet "+strconv.FormatUint(primary, 10)+" of table public.hit", "VACUUM"))
	}
	harness.ExpectRows(t, c, "SELECT table_name FROM skein.ranges WHERE health = 'corrupt'", "hit")

	harness.MustExec(t, c, "DROP TABLE hit")
	harness.MustExec(t, c, "CREATE TABLE hit AS SELECT 7 AS restored")
	_, err := c.Exec(harness.Context(t), "SELECT id FROM a")
	harness.NoError(t, harness.ContainsAll(fmt.Sprint(err), "the former table public.hit", "run VACUUM on public.hit"))
	harness.MustExec(t, c, "VACUUM hit")
	harness.AwaitAnswer(t, c, "SELECT (SELECT sum(id) FROM a), (SELECT sum(id) FROM b), restored FROM hit", "1,1,7")
}
