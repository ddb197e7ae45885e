package frames

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"slices"
	"sync"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"

	"skein/flightproto"
	"skein/sqlstate"
)

// Bounds of a reply.
const (
	maxHeaderBytes  = 64 << 20
	maxBodyBytes    = 2 << 30
	maxOutcomeBytes = 64 << 10
	// A buffer grows by this much, or doubles, before the bytes that fill it have arrived. No larger buffer is reused.
	growthBytes = 8 << 20
)

// request asks for the rows from Start to before Stop. Without Columns, it asks for the frame's description, and may
// announce a scan.
type request struct {
	Frame   string     `json:"frame"`
	Columns []int      `json:"columns,omitempty"`
	Start   int64      `json:"start"`
	Stop    int64      `json:"stop"`
	Scan    *ScanNeeds `json:"scan,omitempty"`
}

// outcome is the line that follows the stream. A reply without it was cut off.
type outcome struct {
	Rows     int64         `json:"rows"` // of the whole frame
	Lazy     bool          `json:"lazy"`
	Error    string        `json:"error"`
	Hint     string        `json:"hint"`
	SQLState sqlstate.Code `json:"sqlstate"`
}

// bodies has the buffers of record batches, so that a scan touches no new memory.
var bodies = sync.Pool{New: func() any { return new([]byte) }}

// reply is a client's answer to one request. It is the ipc.MessageReader of its records.
type reply struct {
	ctx     context.Context
	in      *bufio.Reader
	hangUp  func()
	check   *flightproto.DataCheck
	body    *[]byte // of the current record
	records *ipc.Reader
	outcome outcome // is set at the end
	failure error   // of Message
}

// ask sends a request, and reads the schema of its reply. The end of ctx interrupts each read.
func ask(ctx context.Context, socket string, q request) (*reply, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if errors.Is(err, fs.ErrNotExist) { // The client has never offered a frame.
		return nil, sqlstate.New(sqlstate.UndefinedTable, "table %q does not exist", "pg_frame."+q.Frame)
	} else if err != nil {
		return nil, cmp.Or(context.Cause(ctx), lost(err))
	}
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	hangUp := func() {
		stop()
		_ = conn.Close() // The client notices that, and stops sending.
	}
	if err := json.NewEncoder(conn).Encode(q); err != nil {
		hangUp()
		return nil, cmp.Or(context.Cause(ctx), lost(err))
	}
	return readReply(ctx, conn, hangUp)
}

// readReply reads up to the first record. It calls hangUp if it fails.
func readReply(ctx context.Context, in io.Reader, hangUp func()) (_ *reply, err error) {
	r := &reply{ctx: ctx, in: bufio.NewReader(in), hangUp: hangUp, check: flightproto.NewDataCheck(maxBodyBytes), body: bodies.Get().(*[]byte)}
	defer func() {
		if err != nil {
			r.close()
		}
	}()
	defer recoverDamage(&err)
	r.records, err = ipc.NewReaderFromMessageReader(r)
	if err != nil {
		return nil, r.explain(err)
	}
	r.records.Schema() // It panics here if the schema is damaged.
	return r, nil
}

// next returns a record that is valid until the next call, or nil after the last one.
func (r *reply) next() (_ arrow.RecordBatch, err error) {
	defer recoverDamage(&err)
	if r.records.Next() {
		return r.records.RecordBatch(), nil
	}
	if err := cmp.Or(r.failure, r.records.Err()); err != nil {
		return nil, r.explain(err)
	}
	return nil, nil
}

// explain returns the cause of an error of Arrow's reader.
func (r *reply) explain(err error) error {
	return cmp.Or(context.Cause(r.ctx), r.failure, malformed("%v", err))
}

func (r *reply) close() {
	r.hangUp()
	if r.body != nil && cap(*r.body) <= growthBytes {
		bodies.Put(r.body)
	}
	r.body = nil
}

// Retain and Release implement ipc.MessageReader.
func (*reply) Retain()  {}
func (*reply) Release() {}

// Message returns the next message, or io.EOF after a complete stream with a good outcome.
func (r *reply) Message() (*ipc.Message, error) {
	message, err := r.readMessage()
	r.failure = err
	if message == nil {
		return nil, cmp.Or(err, io.EOF)
	}
	return message, nil
}

func (r *reply) readMessage() (*ipc.Message, error) {
	var prefix [8]byte // the continuation marker and the header's length
	if _, err := io.ReadFull(r.in, prefix[:]); err != nil {
		return nil, lost(err)
	}
	if binary.LittleEndian.Uint32(prefix[:]) != 1<<32-1 {
		return nil, malformed("a message lacks its marker")
	}
	length := binary.LittleEndian.Uint32(prefix[4:])
	if length == 0 {
		return nil, r.readOutcome()
	}
	header, err := r.readBytes(nil, int64(length), maxHeaderBytes)
	if err != nil {
		return nil, err
	}
	declared := ipc.NewMessage(memory.NewBufferBytes(header), memory.NewBufferBytes(nil))
	into := new([]byte) // A dictionary outlasts the next message.
	if declared.Type() == ipc.MessageRecordBatch {
		into = r.body
	}
	*into, err = r.readBytes(*into, declared.BodyLen(), maxBodyBytes)
	if err != nil {
		return nil, err
	}
	body := slices.Clip(*into)
	if err := r.check.Check(&flight.FlightData{DataHeader: header, DataBody: body}); err != nil {
		return nil, err
	}
	return ipc.NewMessage(memory.NewBufferBytes(header), memory.NewBufferBytes(body)), nil
}

// readBytes reads n bytes, and reuses buffer if they fit.
func (r *reply) readBytes(buffer []byte, n, limit int64) ([]byte, error) {
	if n < 0 || n > limit {
		return nil, malformed("a message has the length %d, and the limit is %d", n, limit)
	}
	for buffer = buffer[:0]; len(buffer) < int(n); {
		have := len(buffer)
		more := min(int(n)-have, max(have, growthBytes))
		buffer = slices.Grow(buffer, more)[:have+more]
		if _, err := io.ReadFull(r.in, buffer[have:]); err != nil {
			return nil, lost(err)
		}
	}
	return buffer, nil
}

// readOutcome returns the error that the client reports, if any.
func (r *reply) readOutcome() error {
	line, err := bufio.NewReader(io.LimitReader(r.in, maxOutcomeBytes)).ReadBytes('\n')
	if err != nil {
		return lost(err)
	}
	if err := json.Unmarshal(line, &r.outcome); err != nil {
		return malformed("its last line is not valid: %v", err)
	}
	if r.outcome.Error == "" {
		return nil
	}
	code := r.outcome.SQLState
	if len(code) != len(sqlstate.IOError) {
		code = sqlstate.IOError
	}
	return sqlstate.New(code, "%s", r.outcome.Error).WithHint("%s", r.outcome.Hint)
}

// lost is the error of a client that does not answer. It does not wrap io.EOF, which Arrow's reader takes for the end.
func lost(cause error) error {
	if errors.Is(cause, io.EOF) {
		cause = io.ErrUnexpectedEOF
	}
	return sqlstate.New(sqlstate.IOError, "the client has not sent its frame: %v", cause).WithHint("Run the statement again.")
}

func malformed(format string, args ...any) error {
	return sqlstate.New(sqlstate.ProtocolViolation, "the client has sent a malformed frame: %s", fmt.Sprintf(format, args...))
}

// recoverDamage turns a panic of arrow-go into an error.
func recoverDamage(err *error) {
	if p := recover(); p != nil {
		*err = malformed("%v", p)
	}
}
