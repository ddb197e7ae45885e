package flightproto_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/internal/base/compat"
	"skein/sqlstate"
)

// The clock in a response tells which way a step has come.
const byAction, inSession = 1, 2

func TestStepsBorrowAnIdleSession(t *testing.T) {
	open := compat.Cluster{Active: compat.Version}
	answer := func(way uint64) [][]byte {
		encoded, _ := flightproto.Encode(&pb.TransactResponse{Clock: way}, flightproto.MaxMessageBytes) // It is small.
		return [][]byte{encoded}
	}
	refusal := sqlstate.New(sqlstate.UniqueViolation, "the key is taken")
	for name, c := range map[string]struct {
		cluster compat.Cluster
		serve   func(s flight.FlightService_DoExchangeServer, cancelCaller func()) (goesOn bool, _ error)
		ways    [2]uint64 // of two steps
		code    sqlstate.Code
		lost    bool
	}{
		"answered": {cluster: open, ways: [2]uint64{inSession, inSession}, serve: func(s flight.FlightService_DoExchangeServer, _ func()) (bool, error) {
			return true, flightproto.AnswerAction(s, answer(inSession), nil)
		}},
		"no cluster": {ways: [2]uint64{byAction, byAction}},
		"ended unread": {cluster: open, ways: [2]uint64{byAction, byAction}, serve: func(flight.FlightService_DoExchangeServer, func()) (bool, error) {
			return false, nil
		}},
		"refused": {cluster: open, code: sqlstate.UniqueViolation, serve: func(s flight.FlightService_DoExchangeServer, _ func()) (bool, error) {
			return true, flightproto.AnswerAction(s, nil, refusal)
		}},
		"broken": {cluster: open, ways: [2]uint64{0, byAction}, code: sqlstate.ConnectionFailure, lost: true, serve: func(flight.FlightService_DoExchangeServer, func()) (bool, error) {
			return false, status.Error(codes.Unavailable, "the worker stops")
		}},
		"damaged": {cluster: open, code: sqlstate.ConnectionFailure, lost: true, serve: func(s flight.FlightService_DoExchangeServer, _ func()) (bool, error) {
			return true, s.Send(&flight.FlightData{DataBody: []byte("no frame")})
		}},
		"cancelled": {cluster: open, ways: [2]uint64{0, byAction}, code: sqlstate.QueryCanceled, serve: func(s flight.FlightService_DoExchangeServer, cancel func()) (bool, error) {
			cancel()
			<-s.Context().Done()
			return true, flightproto.AnswerAction(s, answer(inSession), nil) // The next step must not get this.
		}},
	} {
		t.Run(name, func(t *testing.T) {
			prompt(t, func() error {
				var cancelCaller atomic.Value
				server := &pulled{exchange: func(s flight.FlightService_DoExchangeServer) error {
					for goesOn := true; goesOn; {
						request, err := s.Recv()
						if err == nil && flightproto.ActionInSession(request) == nil {
							err = answerPull(s, request)
						} else if err == nil {
							goesOn, err = c.serve(s, cancelCaller.Load().(context.CancelFunc))
						}
						if err != nil {
							return err
						}
					}
					return nil
				}}
				server.action = func(context.Context, string, []byte) ([][]byte, error) { return answer(byAction), nil }
				conn := serveFlight(t, server)
				if err := pullNothing(t, conn, "opens a session"); err != nil {
					return err
				}
				for i, way := range c.ways {
					ctx, cancel := context.WithCancel(t.Context())
					cancelCaller.Store(cancel)
					response, err := conn.TransactIn(ctx, c.cluster, &pb.TransactRequest{TransactionId: "t"})
					cancel()
					if way != 0 && (err != nil || response.GetClock() != way) ||
						way == 0 && (sqlstate.CodeOf(err) != c.code || (flightproto.ReasonOf(err) == flightproto.Unavailable) != c.lost) {
						return fmt.Errorf("step %d: %v, error %s: %w", i, response, sqlstate.CodeOf(err), err)
					}
				}
				return nil
			})
		})
	}
}
