package flightproto

import (
	"bytes"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/flight"
	pb "google.golang.org/protobuf/proto"

	"skein/flightproto/internal/wiretest"
)

// FuzzFlightData feeds arbitrary bytes in pieces to what reads a FlightData field by
// field: what that accepts is what Protocol Buffers' own decoder gives.
func FuzzFlightData(f *testing.F) {
	for _, m := range wiretest.ManyTypes(f) {
		m.FlightDescriptor = &flight.FlightDescriptor{Type: flight.DescriptorPATH, Path: []string{"t"}}
		m.AppMetadata = []byte("metadata")
		raw, err := pb.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(raw, uint16(100))
	}
	unknown := appendField(nil, 15, make([]byte, minShared)) // shorter messages are read otherwise
	f.Fuzz(func(t *testing.T, raw []byte, piece uint16) {
		data := pieces(append(bytes.Clone(unknown), raw...), int(piece)+1)
		want, got := &flight.FlightData{}, &flight.FlightData{}
		wrong := pb.Unmarshal(data.Materialize(), want)
		want.ProtoReflect().SetUnknown(nil)
		if err := newCodec().Unmarshal(data, got); err == nil && (wrong != nil || !pb.Equal(got, want)) {
			t.Fatalf("decoded to %v instead of %v, %v", got, want, wrong)
		}
		if wrong != nil {
			return // the others do not look into descriptors
		}
		header, body, metadata, err := (&rawMessage{data}).header()
		if err == nil && (!bytes.Equal(header, want.DataHeader) || body != len(want.DataBody) || metadata != len(want.AppMetadata)) {
			t.Fatalf("the header is %x, the sizes are %d and %d in %v", header, body, metadata, want)
		}
		rest, apart, failure := (&rawMessage{data}).splitMetadata()
		if (failure == nil) != (err == nil) {
			t.Fatalf("%v, but %v", err, failure)
		}
		if err != nil {
			return
		}
		left, err := rest.decoded()
		if err != nil {
			t.Fatal(err)
		}
		if left.AppMetadata = apart; !pb.Equal(left, &flight.FlightData{DataHeader: want.DataHeader, DataBody: want.DataBody, AppMetadata: want.AppMetadata}) {
			t.Fatalf("parted into %v and %x, was %v", left, apart, want)
		}
	})
}
