package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	flightpb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"skein/flightproto"
)

// Table names a table for ingest: exact names, not folded or quoted.
type Table struct {
	Schema string // "" for the server's default
	Name   string
}

// ParseTable reads name or schema.name as SQL would: bare parts are folded to
// lower case, parts in double quotes are kept.
func ParseTable(s string) (Table, error) {
	var parts []string
	rest := s
	for {
		part, after, err := identifier(rest)
		if err != nil {
			return Table{}, fmt.Errorf("table name %q: %w", s, err)
		}
		parts = append(parts, part)
		if after == "" {
			break
		}
		if after[0] != '.' {
			return Table{}, fmt.Errorf("table name %q: unexpected %q", s, after)
		}
		rest = after[1:]
	}
	switch len(parts) {
	case 1:
		return Table{Name: parts[0]}, nil
	case 2:
		return Table{Schema: parts[0], Name: parts[1]}, nil
	}
	return Table{}, fmt.Errorf("table name %q has more than a schema and a name", s)
}

func identifier(s string) (name, rest string, err error) {
	if strings.HasPrefix(s, `"`) {
		var b strings.Builder
		for i := 1; i < len(s); i++ {
			if s[i] != '"' {
				b.WriteByte(s[i])
				continue
			}
			if i+1 < len(s) && s[i+1] == '"' {
				b.WriteByte('"')
				i++
				continue
			}
			if b.Len() == 0 {
				return "", "", errors.New("a quoted part is empty")
			}
			return b.String(), s[i+1:], nil
		}
		return "", "", errors.New("a double quote is not closed")
	}
	end := strings.IndexAny(s, `."`)
	if end < 0 {
		end = len(s)
	}
	if end == 0 {
		return "", "", errors.New("a part is empty")
	}
	return strings.ToLower(s[:end]), s[end:], nil
}

// Mode says what Ingest does about the table's existence.
type Mode string

// The modes, as `skein load --mode` spells them.
const (
	Append       Mode = "append"        // the table must exist
	Create       Mode = "create"        // the table must not exist
	CreateAppend Mode = "create_append" // create it where it is missing
	Replace      Mode = "replace"       // start with an empty table either way
)

// ParseMode checks the spelling of a mode.
func ParseMode(s string) (Mode, error) {
	switch m := Mode(s); m {
	case Append, Create, CreateAppend, Replace:
		return m, nil
	}
	return "", fmt.Errorf("mode %q is not append, create, create_append or replace", s)
}

func (m Mode) options() *flightsql.TableDefinitionOptions {
	options := &flightsql.TableDefinitionOptions{
		IfNotExist: flightsql.TableDefinitionOptionsTableNotExistOptionCreate,
		IfExists:   flightsql.TableDefinitionOptionsTableExistsOptionAppend,
	}
	switch m {
	case Append:
		options.IfNotExist = flightsql.TableDefinitionOptionsTableNotExistOptionFail
	case Create:
		options.IfExists = flightsql.TableDefinitionOptionsTableExistsOptionFail
	case Replace:
		options.IfExists = flightsql.TableDefinitionOptionsTableExistsOptionReplace
	}
	return options
}

// Ingest streams all batches of rows into the table as one atomic write and
// returns the rows stored. When reading fails nothing is stored.
func (c *Client) Ingest(ctx context.Context, table Table, mode Mode, rows array.RecordReader) (int64, error) {
	return c.IngestOnConflict(ctx, table, mode, FailOnConflict, rows)
}

// Conflict is the action for a row whose primary key already exists.
type Conflict string

// The conflict actions, as `skein load --on-conflict` spells them.
const (
	FailOnConflict    Conflict = "error"   // nothing is stored
	IgnoreOnConflict  Conflict = "ignore"  // the row is left out
	ReplaceOnConflict Conflict = "replace" // it takes the stored row's place
)

// ParseConflict checks the spelling of a Conflict.
func ParseConflict(s string) (Conflict, error) {
	switch c := Conflict(s); c {
	case FailOnConflict, IgnoreOnConflict, ReplaceOnConflict:
		return c, nil
	}
	return "", fmt.Errorf("on-conflict %q is not error, ignore or replace", s)
}

// IngestOnConflict is Ingest with an action for rows whose key already exists.
func (c *Client) IngestOnConflict(ctx context.Context, table Table, mode Mode, conflict Conflict, rows array.RecordReader) (int64, error) {
	return c.ingest(ctx, table, mode, conflict, nil, rows)
}

func (c *Client) ingest(ctx context.Context, table Table, mode Mode, conflict Conflict, write *Write, rows array.RecordReader) (int64, error) {
	settings := write.options()
	if conflict != FailOnConflict {
		settings["skein.on_conflict"] = string(conflict)
	}
	return c.IngestWithOptions(ctx, table, mode, settings, rows)
}

// IngestWithOptions is Ingest with options that the server knows by name.
func (c *Client) IngestWithOptions(ctx context.Context, table Table, mode Mode, settings map[string]string, rows array.RecordReader) (int64, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	command := &flightpb.CommandStatementIngest{TableDefinitionOptions: mode.options(), Table: table.Name, Options: settings}
	if table.Schema != "" {
		command.Schema = &table.Schema
	}
	n, err := c.put(ctx, command, rows)
	if readErr := rows.Err(); readErr != nil {
		return 0, readErr
	}
	if errors.Is(err, io.EOF) {
		return 0, &UnreachableError{Addr: c.addr, Err: fmt.Errorf("the connection to %s ended during an ingest: %w", c.addr, err)}
	}
	if err != nil {
		return 0, c.explain(err)
	}
	return n, nil
}

// put runs an ingest. After an error the caller must cancel ctx. put does not end the
// stream then, because the server would commit the rows that it has.
func (c *Client) put(ctx context.Context, command *flightpb.CommandStatementIngest, rows array.RecordReader) (int64, error) {
	packed, err := anypb.New(command)
	if err != nil {
		return 0, err
	}
	descriptor := &flight.FlightDescriptor{Type: flight.DescriptorCMD}
	descriptor.Cmd, err = proto.Marshal(packed)
	if err != nil {
		return 0, err
	}
	stream, err := c.sql.Client.DoPut(ctx, flightproto.RecordCodec())
	if err != nil {
		return 0, err
	}
	w := flightproto.NewRecordWriter(stream, rows.Schema(), descriptor)
	for err == nil && rows.Next() {
		err = w.Write(rows.RecordBatch())
	}
	if rows.Err() != nil {
		return 0, rows.Err()
	}
	if err == nil {
		err = w.Close()
	}
	if err == nil {
		err = stream.CloseSend()
	}
	if err != nil && !errors.Is(err, io.EOF) { // io.EOF means that the server has answered.
		return 0, err
	}
	answer, err := stream.Recv()
	if err != nil {
		return 0, err
	}
	var result flightpb.DoPutUpdateResult
	if err := proto.Unmarshal(answer.GetAppMetadata(), &result); err != nil {
		return 0, err
	}
	for err == nil {
		_, err = stream.Recv()
	}
	if !errors.Is(err, io.EOF) {
		return 0, err
	}
	return result.GetRecordCount(), nil
}
