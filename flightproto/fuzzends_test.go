package flightproto

import (
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	"google.golang.org/genproto/googleapis/rpc/status"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	grpcstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"skein/flightproto/pb"
	"skein/sqlstate"
)

// FuzzStatus feeds arbitrary statuses to FromStatus. The error must have a SQLSTATE, and survive another round trip.
func FuzzStatus(f *testing.F) {
	for _, err := range []error{
		WithReason(StaleMetadata, sqlstate.New(sqlstate.SerializationFailure, "changed").WithHint("Again.")),
		sqlstate.New(sqlstate.DivisionByZero, "division by zero").At(7), io.ErrUnexpectedEOF,
	} {
		raw, err := proto.Marshal(grpcstatus.Convert(ToStatus(err)).Proto())
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		sent := &status.Status{}
		if proto.Unmarshal(raw, sent) != nil {
			return
		}
		got := FromStatus(grpcstatus.ErrorProto(sent))
		if got == nil {
			return // the status is OK
		}
		code := sqlstate.CodeOf(got)
		if len(code) != 5 {
			t.Fatalf("%v became %v without a SQLSTATE", sent, got)
		}
		if again := FromStatus(ToStatus(got)); sqlstate.CodeOf(again) != code || ReasonOf(again) != ReasonOf(got) {
			t.Fatalf("%#v became %#v", got, again)
		}
	})
}

// FuzzFrequentValues feeds arbitrary text as frequent values. Accepted input must round-trip.
func FuzzFrequentValues(f *testing.F) {
	text, err := FrequentValues{{Key: []byte("often"), Rows: 1 << 40}, {Rows: 1}}.MarshalText()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text []byte) {
		var values, again FrequentValues
		if values.UnmarshalText(text) != nil {
			return
		}
		written, err := values.MarshalText()
		if err != nil {
			t.Fatal(err)
		}
		same := func(a, b FrequentValue) bool { return a.Rows == b.Rows && string(a.Key) == string(b.Key) }
		if err := again.UnmarshalText(written); err != nil || !slices.EqualFunc(values, again, same) {
			t.Fatalf("%v became %v: %v", values, again, err)
		}
	})
}

// FuzzTrailers feeds arbitrary trailers to a stream's reader. Only the sender's tally of the same messages may end the
// stream.
func FuzzTrailers(f *testing.F) {
	came := tally{messages: 3, bytes: 500, headers: 0xabcd}
	f.Add(came.trailer()[endTrailer][0], ClockTrailer(7)[clockTrailer][0])
	f.Add("3,500", "-1")
	f.Fuzz(func(t *testing.T, end, clock string) {
		trailer := metadata.MD{endTrailer: {end}, clockTrailer: {clock}}
		if err := came.check("w", trailer); (err == nil) != (end == came.String()) {
			t.Fatalf("the end %q: %v", end, err)
		}
		if got := clockOf(trailer); got != 0 && clockOf(ClockTrailer(got)) != got {
			t.Fatalf("the clock %q is %d", clock, got)
		}
	})
}

// FuzzUploadEnd ends an upload with arbitrary bytes, both raw and as the body of a valid frame. Only the sender's tally
// of the same messages may complete it.
func FuzzUploadEnd(f *testing.F) {
	rows := &flight.FlightData{DataHeader: []byte("header"), DataBody: []byte("body")}
	var came tally
	came.addData(rows)
	body, err := proto.Marshal(&pb.WriteEnd{Messages: came.messages, Bytes: came.bytes, Headers: came.headers})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(body)
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, end := range [][]byte{raw, framedAs(t, raw)} {
			u := &upload{from: &forwardStream{sent: []*flight.FlightData{rows, {AppMetadata: end}}}}
			if _, err := u.Recv(); err != nil {
				t.Fatal(err)
			}
			_, err := u.Recv()
			said := &pb.WriteEnd{}
			good := Decode(end, said, MaxTicketBytes) == nil && came == tally{said.GetMessages(), said.GetBytes(), said.GetHeaders()}
			if errors.Is(err, io.EOF) != good {
				t.Fatalf("the end %v: %v", said, err)
			}
		}
	})
}

// framedAs is a good frame around a body.
func framedAs(t testing.TB, body []byte) []byte {
	t.Helper()
	anything := &pb.Frame{}
	anything.ProtoReflect().SetUnknown(body) // is encoded as it is
	raw, err := Encode(anything, MaxMessageBytes)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// FuzzPullEnd feeds arbitrary end markers to an empty pull. It succeeds only if the marker names the same query and
// schema.
func FuzzPullEnd(f *testing.F) {
	schema := NewStreamSchema(forwardSchema)
	for _, failure := range []error{nil, WithReason(TabletMoved, sqlstate.New(sqlstate.ConnectionFailure, "moved"))} {
		to := &forwardStream{}
		if err := NewPullWriter(to, schema).EndPull("q", 9, failure); err != nil {
			f.Fatal(err)
		}
		end := &pb.PullEnd{}
		if err := Decode(to.sent[0].AppMetadata, end, MaxTicketBytes); err != nil {
			f.Fatal(err)
		}
		body, err := proto.Marshal(end)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Add([]byte("\x0a\x01q\x3a\x02\x08\x00")) // a failure with the code OK
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, end := range [][]byte{raw, framedAs(t, raw)} {
			message, err := proto.Marshal(&flight.FlightData{AppMetadata: end})
			if err != nil {
				t.Fatal(err)
			}
			p := &Puller{conn: &Conn{address: "w"}, query: "q", schema: schema}
			rows, err := p.accept(&rawMessage{mem.BufferSlice{mem.SliceBuffer(message)}})
			said := &pb.PullEnd{}
			good := Decode(end, said, MaxTicketBytes) == nil && said.GetQueryId() == "q" && len(said.GetFailure()) == 0 &&
				said.GetSchema() == schema.sum() && tally{said.GetMessages(), said.GetBytes(), said.GetHeaders()} == tally{}
			if rows != nil || (err == nil && p.ended) != good {
				t.Fatalf("the end %v: %v", said, err)
			}
		}
	})
}
