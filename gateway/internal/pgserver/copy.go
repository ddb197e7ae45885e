package pgserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"skein/gateway/internal/compiler"
	"skein/gateway/internal/dml"
	"skein/gateway/internal/pgcodec"
	"skein/gateway/internal/replay"
	"skein/gateway/internal/statement"
	"skein/internal/base/notice"
	"skein/sql/bind"
	"skein/sqlstate"
)

// copyFormatOf returns the format of COPY TO STDOUT, or nil for other statements.
func copyFormatOf(st *compiler.Statement) *bind.CopyFormat {
	if q, ok := bind.Described(st.Bound.Statement).(*bind.Query); ok {
		return q.Copy
	}
	return nil
}

// formatCodes returns the overall format of a COPY and those of its columns.
func formatCodes(format *bind.CopyFormat, columns int) (byte, []uint16) {
	var code byte
	if format.Binary {
		code = pgproto3.BinaryFormat
	}
	return code, slices.Repeat([]uint16{uint16(code)}, columns)
}

// copyOut sends the rows of COPY TO STDOUT, and closes the query.
func (c *conn) copyOut(ctx context.Context, st *compiler.Statement, q *statement.Query) (pgproto3.BackendMessage, error) {
	defer q.Close()
	style, err := c.style(ctx, st)
	if err != nil {
		return nil, err
	}
	format, schema := copyFormatOf(st), descriptionOf(st).schema
	writer, err := pgcodec.NewCopyWriter(schema, *format, style)
	if err != nil {
		return nil, err
	}
	var response pgproto3.CopyOutResponse
	response.OverallFormat, response.ColumnFormatCodes = formatCodes(format, schema.NumFields())
	c.out.send(&response)
	c.out.buf, err = writer.AppendStart(c.out.buf)
	if err != nil {
		return nil, err
	}
	w := rowWriter{out: &c.out, encode: writer.AppendRows, step: 1}
	rows, err := c.engine.Stream(ctx, q, 0, w.write)
	if err != nil {
		return nil, err
	}
	c.out.buf, err = writer.AppendEnd(c.out.buf)
	if err != nil {
		return nil, err
	}
	c.out.send(&pgproto3.CopyDone{})
	return complete(st, rows), nil
}

// copyIn runs COPY FROM STDIN. After an error, the message loop discards the rest of the data.
func (c *conn) copyIn(ctx context.Context, p *portal) (pgproto3.BackendMessage, error) {
	style, err := c.style(ctx, nil)
	if err != nil {
		return nil, err
	}
	c.epoch++
	var reader *pgcodec.CopyReader
	restore := func() {}
	defer func() { restore() }()
	var end error // of the client's data, which a repeated write must not read beyond
	receive := func(ctx context.Context) (data []byte, _ error) {
		if end == nil {
			data, end = c.copyData(ctx)
		}
		return data, end
	}
	rows, err := c.engine.CopyIn(ctx, p.stmt, p.args, func(ctx context.Context, b *bind.CopyIn, log *replay.Log) (_ dml.ClientRows, err error) {
		isRepeated := reader != nil
		if reader, err = pgcodec.NewCopyReader(b, style, log.Source(func() ([]byte, error) { return receive(ctx) })); err != nil {
			return nil, err
		}
		restore()
		restore = c.interruptReads(ctx)
		if isRepeated {
			return reader, nil
		}
		var response pgproto3.CopyInResponse
		response.OverallFormat, response.ColumnFormatCodes = formatCodes(&b.Format, len(b.Columns))
		c.out.send(&response)
		return reader, c.out.flush()
	})
	switch {
	case reader == nil:
	case err != nil:
		c.where = reader.Where()
	case reader.Ignored() > 0:
		notice.From(ctx).Add(fmt.Sprintf(`COPY has ignored the %d bytes after the line \. that ends the data`, reader.Ignored()))
	}
	if err != nil {
		return nil, failedCopy{err}
	}
	return complete(p.stmt, rows), nil
}

// interruptReads makes reads fail once ctx has ended, until restore is called. The backend keeps a message that
// it has read in part.
func (c *conn) interruptReads(ctx context.Context) (restore func()) {
	set := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		_ = c.socket.SetReadDeadline(time.Now()) // It fails only for a closed socket.
		close(set)
	})
	return func() {
		if !stop() {
			<-set
			_ = c.socket.SetReadDeadline(time.Time{})
		}
	}
}

// copyData returns the next data of COPY FROM STDIN, or io.EOF at its end.
func (c *conn) copyData(ctx context.Context) ([]byte, error) {
	for ctx.Err() == nil {
		m, err := c.receive()
		if errors.Is(err, os.ErrDeadlineExceeded) && ctx.Err() != nil {
			c.broken = nil
			break
		}
		if err != nil { // A broken connection must not look like the end of the data.
			return nil, sqlstate.New(sqlstate.ConnectionFailure, "the data of COPY broke off, and nothing was stored: %v", err)
		}
		switch m := m.(type) {
		case *pgproto3.CopyData:
			data := m.Data
			c.release(m)
			return data, nil
		case *pgproto3.CopyDone:
			return nil, io.EOF
		case *pgproto3.CopyFail:
			return nil, sqlstate.New(sqlstate.QueryCanceled, "COPY from stdin failed: %.1000s", m.Message)
		case *pgproto3.Flush, *pgproto3.Sync: // A client may send these before it has seen that the statement is a COPY.
		default:
			c.broken = sqlstate.New(sqlstate.ProtocolViolation, "unexpected message during COPY from stdin").WithHint("End the data with CopyDone or CopyFail.")
			return nil, c.broken
		}
	}
	return nil, context.Cause(ctx)
}
