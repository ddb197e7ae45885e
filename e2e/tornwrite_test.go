package e2e

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"skein/e2e/internal/harness"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/internal/testing/faultproxy"
	"skein/internal/testing/testtier"
)

// isStep matches a step of a transaction. A step may reuse the stream of a session, where only a
// fault with AnyRequest sees it.
func isStep(step pb.TransactRequest_Step) func(string, []byte) bool {
	return func(method string, request []byte) bool { return stepIn(method, request).GetStep() == step }
}

// stepIn returns the step in a request, or the first of a batch. It returns nil for another request.
func stepIn(method string, request []byte) *pb.TransactRequest {
	action, data, r := &flight.Action{}, &flight.FlightData{}, &pb.TransactRequest{}
	if method == "DoExchange" && proto.Unmarshal(request, data) == nil {
		action = flightproto.ActionInSession(data)
	} else if method != "DoAction" || proto.Unmarshal(request, action) != nil {
		return nil
	}
	if action.GetType() != flightproto.ActionTransact || flightproto.Decode(action.GetBody(), r, flightproto.MaxMessageBytes) != nil {
		return nil
	}
	if len(r.GetSteps()) > 0 {
		return r.GetSteps()[0]
	}
	return r
}

func isPut(method string, _ []byte) bool { return method == "DoPut" }

// A write of uploadedRows is too large to travel with its requests to prepare, and one of inlineRows is not.
const uploadedRows, inlineRows = 4200, 400

// tornWrite is a statement to be spoiled, and the rows of its table after it: all, and
// those that were changed.
type tornWrite struct {
	run   func(ctx context.Context, c *client.Client, table string) error
	after string
}

// tornWrites begin and end with an empty table. source gives the rows of the INSERT.
func tornWrites(source string, tornRows int) []tornWrite {
	exec := func(format string) func(context.Context, *client.Client, string) error {
		return func(ctx context.Context, c *client.Client, table string) error {
			_, err := c.Exec(ctx, fmt.Sprintf(format, table))
			return err
		}
	}
	ingest := func(ctx context.Context, c *client.Client, table string) error {
		return batch{table: table, tag: "new", rows: tornRows}.ingest(ctx, c)
	}
	none, all, changed := "0,0", fmt.Sprintf("%d,0", tornRows), fmt.Sprintf("%d,%d", tornRows, tornRows)
	return []tornWrite{
		{exec("INSERT INTO %s " + source), all},
		{exec("UPDATE %s SET tag = 'changed'"), changed},
		{exec("DELETE FROM %s"), none},
		{ingest, all},
		{exec("DELETE FROM %s"), none},
	}
}

// tornFaults spoil answers in each way that a network or a proxy may.
func tornFaults() []faultproxy.Fault {
	list := []faultproxy.Fault{{Kind: faultproxy.Reset, Code: codes.Internal}, {Kind: faultproxy.Reset, Code: codes.Canceled}}
	for _, kind := range []faultproxy.Kind{faultproxy.Truncate, faultproxy.Duplicate, faultproxy.Drop, faultproxy.Finish, faultproxy.Reset} {
		list = append(list, faultproxy.Fault{Kind: kind})
	}
	for i := range list {
		list[i].Place = faultproxy.Response
	}
	return list
}

// armOnce spoils the next matching call at whichever proxy it comes by.
func armOnce(proxies []*faultproxy.Proxy, f faultproxy.Fault, match func(string, []byte) bool) (fired func() bool) {
	var done atomic.Bool
	f.Match = func(method string, request []byte) bool {
		return match(method, request) && done.CompareAndSwap(false, true)
	}
	for _, p := range proxies {
		p.Arm(&f)
	}
	return func() bool {
		for _, p := range proxies {
			p.Arm(nil)
		}
		return done.Load()
	}
}

// An answer to a step of a write that is lost or damaged does not tear the write: it is
// found out what became of it, so each statement succeeds and is wholly there. Reads
// wait for transactions in doubt, of which none may be left.
func TestClusterWriteFaults(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster, proxies := harness.StartFaultyCluster(t)
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, 3)
	harness.MustExec(t, c, "CREATE TABLE torn (tag TEXT, n BIGINT) PARTITION BY HASH (n) WITH (tablets = 3, replicas = 1)")
	harness.MustExec(t, c, "CREATE TABLE whole (tag TEXT, n BIGINT) WITH (replicas = 1)")
	harness.MustExec(t, c, "CREATE TABLE small (tag TEXT, n BIGINT) PARTITION BY HASH (n) WITH (tablets = 3, replicas = 1)")
	harness.MustExec(t, c, "CREATE TABLE many (tag TEXT, n BIGINT) PARTITION BY HASH (n) WITH (tablets = 9, replicas = 1)")
	harness.MustExec(t, c, "CREATE TABLE one (tag TEXT, n BIGINT) WITH (replicas = 1)")
	// The gateway sends VALUES itself. The rows of a query go from worker to worker.
	sizes := map[string]int{"torn": uploadedRows, "whole": uploadedRows, "small": inlineRows, "many": inlineRows, "one": inlineRows}
	values := func(rows int) string {
		text := "VALUES ('new', 0)"
		for n := 1; n < rows; n++ {
			text += fmt.Sprintf(", ('new', %d)", n)
		}
		return text
	}
	series := fmt.Sprintf("SELECT 'new', n FROM generate_series(1, %d) AS s(n)", uploadedRows)
	next := map[string]int{}
	for _, step := range []struct {
		name, table, source string
		match               func(string, []byte) bool
	}{
		{"rows", "torn", values(uploadedRows), isPut},
		{"prepare", "torn", series, isStep(pb.TransactRequest_PREPARE)},
		{"commit", "torn", series, isStep(pb.TransactRequest_COMMIT)}, // the first, which is the primary's
		{"rows and commit", "whole", values(uploadedRows), isPut},
		{"rows and prepare", "small", values(inlineRows), isStep(pb.TransactRequest_PREPARE)},
		{"commit", "small", values(inlineRows), isStep(pb.TransactRequest_COMMIT)},
		{"several prepares", "many", values(inlineRows), isStep(pb.TransactRequest_PREPARE)},
		{"a commit with rows", "one", values(inlineRows), isStep(pb.TransactRequest_COMMIT)},
	} {
		writes := tornWrites(step.source, sizes[step.table])
		for _, f := range tornFaults() {
			// A session cannot lose an answer and stay open. Finish is that loss with the end of the stream.
			if f.AnyRequest = !step.match("DoPut", nil); f.AnyRequest && f.Kind == faultproxy.Drop {
				continue
			}
			w := writes[next[step.table]%len(writes)]
			what := fmt.Sprintf("write %d with answer to %s spoiled by %s %s", next[step.table]%len(writes), step.name, f.Kind, f.Code)
			next[step.table]++
			fired := armOnce(proxies, f, step.match)
			err := w.run(harness.Context(t), c, step.table)
			if !fired() {
				t.Errorf("%s: it was not spoiled", what)
			}
			rows, readErr := harness.Query(harness.Context(t), c, "SELECT count(*), count(CASE WHEN tag = 'changed' THEN 1 END) FROM "+step.table)
			if err != nil || readErr != nil || !slices.Equal(rows, []string{w.after}) {
				t.Fatalf("%s: error %v; rows %v instead of %s, error %v", what, err, rows, w.after, readErr)
			}
		}
	}
}

// An ingest that replaces its table publishes the new one in a step whose answer is
// spoiled: the table is the new one, not none, though it must not be published twice.
func TestSpoiledPublication(t *testing.T) {
	testtier.Long(t)
	t.Parallel()
	cluster, proxies := harness.StartFaultyCluster(t)
	c := harness.Dial(t, cluster.Flight)
	harness.AwaitNodes(t, c, 3)
	publishes := func(method string, request []byte) bool {
		action, r := &flight.Action{}, &pb.MetaRequest{}
		return method == "DoAction" && proto.Unmarshal(request, action) == nil && action.GetType() == flightproto.ActionMeta &&
			flightproto.Decode(action.GetBody(), r, flightproto.MaxMessageBytes) == nil && r.GetCommand() == metastore.CmdPublishTable
	}
	for i, f := range tornFaults() {
		rows, err := batch{tag: "new", rows: i + 1}.reader()
		if err != nil {
			t.Fatal(err)
		}
		fired := armOnce(proxies, f, publishes)
		_, err = c.Ingest(harness.Context(t), client.Table{Name: "replaced"}, client.Replace, rows)
		rows.Release()
		if !fired() {
			t.Errorf("%s %s: the publication was not spoiled", f.Kind, f.Code)
		}
		count, readErr := harness.Query(harness.Context(t), c, "SELECT count(*) FROM replaced")
		if err != nil || readErr != nil || !slices.Equal(count, []string{fmt.Sprint(i + 1)}) {
			t.Fatalf("%s %s: error %v; %v rows instead of %d, error %v", f.Kind, f.Code, err, count, i+1, readErr)
		}
	}
}
