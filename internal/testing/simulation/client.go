package simulation

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"skein/flightproto"
	"skein/internal/base/notice"
	cli "skein/internal/cli/client"
	"skein/internal/metastore"
	"skein/sqlstate"
)

// session is a Flight SQL client. It connects to its home or to any gateway, and stays there until a call
// gets no answer.
type session struct {
	sim     *simulation
	name    string
	timeout time.Duration // per statement
	home    *gatewayNode  // may be nil
	conn    *flightsql.Client
	gateway *process
	// warned says that a result has had the notice of a gateway without a quorum.
	warned bool
}

func (s *simulation) newSession(home *gatewayNode, timeout time.Duration) *session {
	s.started++
	return &session{sim: s, name: fmt.Sprint("c", s.started), timeout: timeout, home: home}
}

// row is a row of a table or a result. All columns are BIGINT.
type row []int64

// null stands for NULL in a row.
const null = -1 << 63

// errNoAnswer means that the client has given up or lost its gateway.
var errNoAnswer = errors.New("no answer")

// connect must precede the first statement of a transaction, and no other.
func (c *session) connect() {
	if c.conn != nil && !c.gateway.dead {
		return
	}
	c.close()
	g := cmp.Or(c.home, pick(c.sim.scheduler, c.sim.gateways...))
	listener := g.listener
	c.gateway = g.process
	c.conn = must(flightsql.NewClient("passthrough:///"+g.name, nil, cli.Cookies(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithReadBufferSize(0), grpc.WithWriteBufferSize(socketBytes),
		grpc.WithStaticStreamWindowSize(1<<20), grpc.WithStaticConnWindowSize(1<<20),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) })))
	// The answer has the session's cookie. Without it, BEGIN fails.
	_ = c.call("connect", func(ctx context.Context) (any, error) {
		_, err := c.conn.GetSessionOptions(ctx, &flight.GetSessionOptionsRequest{})
		return "a session", err
	})
}

func (c *session) close() {
	if c.conn != nil {
		check(c.conn.Close())
		c.conn = nil
	}
}

// call runs a request. Its error is errNoAnswer or the gateway's.
func (c *session) call(text string, request func(context.Context) (any, error)) error {
	s := c.sim
	s.tracef("%s > %s %s", c.name, c.gateway.name, text)
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	result, err := request(ctx)
	if err == nil && !c.gateway.dead {
		s.tracef("%s gets %v", c.name, result)
		return nil
	}
	var answer interface{ GRPCStatus() *status.Status }
	if ctx.Err() != nil || c.gateway.dead {
		err = errNoAnswer
	} else if errors.As(err, &answer) {
		err = flightproto.FromStatus(answer.GRPCStatus().Err())
	}
	s.tracef("%s gets %v", c.name, err)
	s.checkError(text, err)
	return err
}

func (c *session) exec(statement string) error {
	return c.call(statement, func(ctx context.Context) (any, error) { return c.conn.ExecuteUpdate(ctx, statement) })
}

func (c *session) query(statement string) (rows []row, err error) {
	err = c.call(statement, func(ctx context.Context) (any, error) {
		info, err := c.conn.Execute(ctx, statement)
		if err != nil {
			return nil, err
		}
		reader, err := c.conn.DoGet(ctx, info.Endpoint[0].Ticket)
		if err != nil {
			return nil, err
		}
		defer reader.Release()
		if slices.ContainsFunc(notice.Of(reader.Schema()), func(text string) bool { return strings.Contains(text, "no quorum") }) {
			c.warned = true
		}
		for reader.Next() {
			batch := reader.RecordBatch()
			for i := range int(batch.NumRows()) {
				r := make(row, batch.NumCols())
				for j, column := range batch.Columns() {
					r[j] = null
					if column.IsValid(i) {
						r[j] = column.(*array.Int64).Value(i)
					}
				}
				rows = append(rows, r)
			}
		}
		return rows, reader.Err()
	})
	return rows, err
}

func (c *session) dumpCatalog() (dump *metastore.MetaSnapshot, err error) {
	err = c.call("dump_catalog", func(ctx context.Context) (any, error) {
		stream, err := c.conn.Client.DoAction(ctx, &flight.Action{Type: "skein.dump_catalog"})
		if err != nil {
			return nil, err
		}
		result, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		check(json.Unmarshal(result.GetBody(), &dump))
		return fmt.Sprint("version ", dump.Version), nil
	})
	return dump, err
}

// transaction runs body between begin and COMMIT. An error of a statement before the COMMIT
// wraps errRolledBack.
func (c *session) transaction(begin string, body func() error) error {
	err := c.exec(begin)
	if err == nil {
		err = body()
	}
	if err == nil {
		if err = c.exec("COMMIT"); errors.Is(err, errNoAnswer) {
			c.rollBack() // The COMMIT may not have begun.
		}
		return err
	}
	c.rollBack()
	return fmt.Errorf("%w: %w", errRolledBack, err)
}

var errRolledBack = errors.New("rolled back")

// rollBack leaves the session outside a transaction, or else gives the session up.
func (c *session) rollBack() {
	if c.gateway.dead {
		return
	}
	defer func(timeout time.Duration) { c.timeout = timeout }(c.timeout)
	c.timeout = time.Minute
	if c.exec("ROLLBACK") != nil {
		c.close()
	}
}

// anyLevel returns a BEGIN at either isolation level.
func (s *simulation) anyLevel() string {
	return pick(s.scheduler, "BEGIN", "BEGIN", "BEGIN ISOLATION LEVEL READ COMMITTED")
}

// atomically runs one statement alone, or several in a transaction.
func (c *session) atomically(begin string, statements ...string) error {
	if len(statements) == 1 {
		return c.exec(statements[0])
	}
	return c.transaction(begin, func() error { return c.execAll(statements...) })
}

func (c *session) execAll(statements ...string) error {
	for _, statement := range statements {
		if err := c.exec(statement); err != nil {
			return err
		}
	}
	return nil
}

// outcome is what a client knows of a write.
type outcome string

const (
	committed outcome = "ok"
	aborted   outcome = "failed"
	unknown   outcome = "unknown"
)

func outcomeOf(err error) outcome {
	switch {
	case err == nil:
		return committed
	case errors.Is(err, errRolledBack):
		return aborted
	case errors.Is(err, errNoAnswer), sqlstate.CodeOf(err) == sqlstate.UnknownTxnOutcome:
		return unknown
	}
	return aborted
}

// values returns a VALUES list with n rows, whose text format(i) gives.
func values(n int, format func(i int) string) string {
	rows := make([]string, n)
	for i := range rows {
		rows[i] = "(" + format(i) + ")"
	}
	return "VALUES " + strings.Join(rows, ", ")
}
