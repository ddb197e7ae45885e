package gateway

import (
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	flightpb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"skein/catalog"
	"skein/flightproto"
	"skein/gateway/internal/gatewaytest"
	"skein/sqlstate"
)

// Parameters are looked at, as all messages of clients, before a reader makes room for
// what they say.
func TestParametersAreChecked(t *testing.T) {
	f := newFixture(t, 1, nil)
	statement, err := f.client.Prepare(t.Context(), "SELECT id FROM t WHERE id = ?")
	if err != nil {
		t.Fatal(err)
	}
	command, err := anypb.New(&flightpb.CommandPreparedStatementQuery{PreparedStatementHandle: statement.Handle()})
	if err != nil {
		t.Fatal(err)
	}
	cmd, err := proto.Marshal(command)
	if err != nil {
		t.Fatal(err)
	}
	sent := gatewaytest.ParameterStream(t, "a", catalog.BigInt, []int64{1})
	sent.Messages[1].DataHeader = sent.Messages[1].DataHeader[:8]
	sent.Messages[0].FlightDescriptor = &flight.FlightDescriptor{Type: flight.DescriptorCMD, Cmd: cmd}
	put, err := f.client.Client.DoPut(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range sent.Messages {
		if err := put.Send(m); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := put.Recv(); err == nil || !strings.Contains(err.Error(), "not a valid Arrow IPC message") {
		t.Errorf("a damaged message of parameters: %v", err)
	}
}

// A parameter that workers cannot be sent is named.
func TestLongParametersAreNamed(t *testing.T) {
	f := newFixture(t, 1, nil)
	statement, err := f.client.Prepare(t.Context(), "SELECT id FROM t WHERE id < ? AND id::text <> ?")
	if err != nil {
		t.Fatal(err)
	}
	schema := arrow.NewSchema([]arrow.Field{{Name: "a", Type: arrow.PrimitiveTypes.Int64}, {Name: "b", Type: arrow.BinaryTypes.String}}, nil)
	b := array.NewRecordBuilder(memory.DefaultAllocator, schema)
	defer b.Release()
	b.Field(0).(*array.Int64Builder).Append(7)
	b.Field(1).(*array.StringBuilder).Append(strings.Repeat("x", flightproto.MaxPlanBytes))
	record := b.NewRecordBatch()
	defer record.Release()
	statement.SetParameters(record)
	info, err := statement.Execute(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	rows, err := f.client.DoGet(t.Context(), info.Endpoint[0].Ticket)
	if err == nil {
		for rows.Next() {
			continue
		}
		err = rows.Err()
		rows.Release()
	}
	if err = flightproto.FromStatus(err); sqlstate.CodeOf(err) != sqlstate.ProgramLimitExceeded || !strings.Contains(err.Error(), "$2") {
		t.Errorf("error is %v", err)
	}
}
