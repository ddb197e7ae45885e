package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/apache/arrow-go/v18/arrow"
	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/flight"
	"github.com/apache/arrow-go/v18/arrow/flight/flightsql"
	flightpb "github.com/apache/arrow-go/v18/arrow/flight/gen/flight"
	"github.com/apache/arrow-go/v18/arrow/ipc"
	"github.com/apache/arrow-go/v18/arrow/memory"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// bareServer answers the calls of a prepared point select with precomputed bytes. It measures the baseline cost of
// arrow-go and gRPC on this machine.
type bareServer struct {
	flight.BaseFlightServer
	prepared []byte
	info     *flight.FlightInfo
	rows     []*flight.FlightData
}

// readyPart is the l_partkey of the precomputed row.
const readyPart = 7

// bareArgument makes this program run as a bare server.
const bareArgument = "bare-server"

// startBare runs a bare server in a process of its own.
func startBare(ctx context.Context) (address string, stop func() error, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", nil, err
	}
	cmd := exec.CommandContext(ctx, self, bareArgument)
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return "", nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return "", nil, err
	}
	if err := cmd.Start(); err != nil {
		return "", nil, err
	}
	stop = func() error { return errors.Join(in.Close(), cmd.Wait()) }
	address, err = bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return "", nil, errors.Join(fmt.Errorf("starting a bare server: %w", err), stop())
	}
	return strings.TrimSpace(address), stop, nil
}

// serveBare serves until its input ends.
func serveBare() error {
	s, err := newBareServer()
	if err != nil {
		return err
	}
	server := flight.NewServerWithMiddleware(nil)
	if err := server.Init("127.0.0.1:0"); err != nil {
		return err
	}
	server.RegisterFlightService(s)
	served := make(chan error, 1)
	go func() { served <- server.Serve() }()
	fmt.Println(server.Addr())
	_, err = io.Copy(io.Discard, os.Stdin)
	server.Shutdown()
	return errors.Join(err, <-served)
}

func newBareServer() (*bareServer, error) {
	builder := array.NewRecordBuilder(memory.DefaultAllocator, arrow.NewSchema([]arrow.Field{
		{Name: "l_partkey", Type: arrow.PrimitiveTypes.Int64}, {Name: "l_quantity", Type: &arrow.Decimal128Type{Precision: 15, Scale: 2}},
		{Name: "l_shipdate", Type: arrow.FixedWidthTypes.Date32}, {Name: "l_comment", Type: arrow.BinaryTypes.String},
	}, nil))
	defer builder.Release()
	for i, value := range []string{fmt.Sprint(readyPart), "17.00", "1996-03-13", "egular courts above the"} {
		if err := builder.Field(i).AppendValueFromString(value); err != nil {
			return nil, err
		}
	}
	row := builder.NewRecordBatch()
	defer row.Release()
	s := &bareServer{}
	w := flight.NewRecordWriter(s, ipc.WithSchema(row.Schema()))
	if err := errors.Join(w.Write(row), w.Close()); err != nil {
		return nil, err
	}
	parameters := arrow.NewSchema([]arrow.Field{{Name: "$1", Type: arrow.PrimitiveTypes.Int64}, {Name: "$2", Type: arrow.PrimitiveTypes.Int32}}, nil)
	result, err := anypb.New(&flightpb.ActionCreatePreparedStatementResult{
		PreparedStatementHandle: []byte("0123456789abcdef"),
		DatasetSchema:           flight.SerializeSchema(row.Schema(), memory.DefaultAllocator),
		ParameterSchema:         flight.SerializeSchema(parameters, memory.DefaultAllocator),
	})
	if err != nil {
		return nil, err
	}
	if s.prepared, err = proto.Marshal(result); err != nil {
		return nil, err
	}
	s.info = &flight.FlightInfo{
		Schema:   flight.SerializeSchema(row.Schema(), memory.DefaultAllocator),
		Endpoint: []*flight.FlightEndpoint{{Ticket: &flight.Ticket{Ticket: []byte("0123456789abcdef")}}},
	}
	return s, nil
}

// Send keeps a message of the rows.
func (s *bareServer) Send(m *flight.FlightData) error {
	s.rows = append(s.rows, proto.Clone(m).(*flight.FlightData))
	return nil
}

// DoAction prepares a statement or forgets it.
func (s *bareServer) DoAction(a *flight.Action, stream flight.FlightService_DoActionServer) error {
	if a.GetType() != flightsql.CreatePreparedStatementActionType {
		return nil
	}
	return stream.Send(&flight.Result{Body: s.prepared})
}

// DoPut takes parameters.
func (s *bareServer) DoPut(stream flight.FlightService_DoPutServer) error {
	for {
		if _, err := stream.Recv(); errors.Is(err, io.EOF) {
			return stream.Send(&flight.PutResult{})
		} else if err != nil {
			return err
		}
	}
}

// GetFlightInfo executes the statement.
func (s *bareServer) GetFlightInfo(context.Context, *flight.FlightDescriptor) (*flight.FlightInfo, error) {
	return s.info, nil
}

// DoGet sends the row.
func (s *bareServer) DoGet(_ *flight.Ticket, stream flight.FlightService_DoGetServer) error {
	for _, m := range s.rows {
		if err := stream.Send(m); err != nil {
			return err
		}
	}
	return nil
}
