package flightproto_test

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"skein/catalog"
	"skein/exec"
	"skein/flightproto"
	"skein/flightproto/internal/wiretest"
	"skein/flightproto/pb"
	"skein/planner"
)

// fuzzMessage feeds arbitrary bytes to Decode, both raw and as the body of a valid frame, because random frames rarely
// pass the checksum. Accepted messages go to check, if it is not nil.
func fuzzMessage(f *testing.F, limit int, check func(*testing.T, proto.Message), samples ...proto.Message) {
	kind := samples[0].ProtoReflect()
	for _, m := range samples {
		body, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
		f.Add(mustEncode(f, m))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		anything := &pb.Frame{}
		anything.ProtoReflect().SetUnknown(raw) // is encoded as it is
		for _, frame := range [][]byte{raw, mustEncode(t, anything)} {
			m := kind.New().Interface()
			if checkDecoded(t, frame, limit, m, kind.New().Interface()) && check != nil {
				check(t, m)
			}
		}
	})
}

// checkDecoded checks that whatever Decode accepts is canonical: encoding it again gives
// a frame that decodes to the same message. EnvelopeIn must find the envelope that Decode
// does.
func checkDecoded(t *testing.T, raw []byte, limit int, m, again proto.Message) bool {
	if err := flightproto.Decode(raw, m, limit); err != nil {
		var version *flightproto.VersionError
		var size *flightproto.SizeError
		var sum *flightproto.ChecksumError
		var form *flightproto.MalformedError
		if !errors.As(err, &version) && !errors.As(err, &size) && !errors.As(err, &sum) && !errors.As(err, &form) {
			t.Fatalf("untyped error %v", err)
		}
		return false
	}
	envelope, err := flightproto.EnvelopeIn(raw, m)
	if carrier, ok := m.(interface{ GetAuthorization() []byte }); err != nil || ok && !bytes.Equal(envelope, carrier.GetAuthorization()) {
		t.Fatalf("the envelope is %x, %v", envelope, err)
	}
	back, err := flightproto.Encode(m, flightproto.MaxMessageBytes)
	if err != nil {
		t.Fatal(err)
	}
	if err := flightproto.Decode(back, again, flightproto.MaxMessageBytes); err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(m, again) {
		t.Fatalf("%v became %v", m, again)
	}
	return true
}

func FuzzTicket(f *testing.F) { fuzzMessage(f, flightproto.MaxTicketBytes, nil, sampleTicket()) }

func FuzzWriteHeader(f *testing.F) {
	fuzzMessage(f, flightproto.MaxMessageBytes, nil, sampleWriteHeader())
}

func FuzzTransact(f *testing.F) {
	fuzzMessage(f, flightproto.MaxMessageBytes, nil, &pb.TransactRequest{Step: pb.TransactRequest_COMMIT, TransactionId: "t", CommitTimestamp: 1})
}

func FuzzMeta(f *testing.F) {
	fuzzMessage(f, flightproto.MaxMessageBytes, nil, &pb.MetaRequest{Command: "watch", Body: []byte("{}")})
}

// FuzzKeys feeds arbitrary sets of keys to the producer of an exchange: it refuses them
// or can unite them with others, whose keys stay.
func FuzzKeys(f *testing.F) {
	schema := flightproto.PhysicalSchema(wiretest.SampleTable().ArrowSchema())
	known := exec.KeySet{Exact: true, Low: 64, Words: []uint64{1 << 5}}
	fuzzMessage(f, flightproto.MaxMessageBytes, func(t *testing.T, m proto.Message) {
		sets := m.(*pb.KeysRequest).GetSets()
		keys := flightproto.DecodeKeys(sets)
		if again := flightproto.EncodeKeys(keys); !proto.Equal(&pb.KeysRequest{Sets: sets}, &pb.KeysRequest{Sets: again}) {
			t.Fatalf("%v became %v", sets, again)
		}
		budget := exec.NewBudget("query", 64<<20, nil)
		union := exec.NewKeyUnion(schema, budget)
		if err := union.Add([]exec.KeySet{known}); err != nil {
			t.Fatal(err)
		}
		bad := slices.ContainsFunc(keys, func(k exec.KeySet) bool { return k.Check(schema) != nil })
		if err := union.Add(keys); (err != nil) != bad {
			t.Fatalf("%v: %v", keys, err)
		}
		union.Close()
		if budget.Used() != 0 {
			t.Fatalf("%d bytes are kept", budget.Used())
		}
	}, &pb.KeysRequest{QueryId: "q", Sets: flightproto.EncodeKeys([]exec.KeySet{known})},
		&pb.KeysRequest{Sets: []*pb.KeySet{{Words: []uint64{1, 2, 3, 4}}, {Column: 1, Words: []uint64{1}}}})
}

func FuzzReport(f *testing.F) {
	body, err := proto.Marshal(flightproto.EncodeReport(sampleReport()))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(body)
	f.Fuzz(func(t *testing.T, body []byte) {
		p := &pb.ReportResponse{}
		if proto.Unmarshal(body, p) != nil {
			return
		}
		fragments, err := flightproto.DecodeReport(p)
		if err != nil {
			return
		}
		again, err := flightproto.DecodeReport(flightproto.EncodeReport(fragments))
		if err != nil || !reflect.DeepEqual(fragments, again) {
			t.Fatalf("%+v became %+v: %v", fragments, again, err)
		}
	})
}

// FuzzFragment feeds arbitrary protobuf bodies, past the checksum, to the
// decoders of plans: they may refuse but not panic, and what they accept must
// encode again.
func FuzzFragment(f *testing.F) {
	table := wiretest.SampleTable()
	for _, op := range []planner.Operator{
		&planner.TabletScan{Table: table, Tablet: 21, Projection: []int{0, 2}, Filter: &planner.InList{
			Arg:  &planner.Column{Index: 0, Name: "a", DataType: catalog.BigInt},
			List: []*planner.Literal{{Value: int64(1), DataType: catalog.BigInt}}}},
		&planner.MergeSort{Keys: []planner.SortKey{{Column: 1, Descending: true}}, Limit: 10},
		&planner.HashJoin{Kind: planner.InnerJoin, On: []planner.JoinKey{{Left: 1, Right: 2}}, Schema: table.ArrowSchema()},
	} {
		encoded, err := flightproto.EncodeFragment(&planner.Fragment{Operators: []planner.Operator{op}}, 1)
		if err != nil {
			f.Fatal(err)
		}
		body, err := proto.Marshal(encoded)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		p := &pb.Fragment{}
		if proto.Unmarshal(body, p) != nil {
			return
		}
		fragment, err := flightproto.DecodeFragment(p, wiretest.Resolver(table))
		if err != nil {
			return
		}
		if _, err := flightproto.EncodeFragment(fragment, p.GetTabletGeneration()); err != nil {
			t.Fatalf("%v decoded but does not encode: %v", p, err)
		}
	})
}

func FuzzExchange(f *testing.F) {
	f.Add([]byte{8, 1, 34, 5, 'm', 'e', 'r', 'g', 'e'})
	f.Fuzz(func(t *testing.T, body []byte) {
		p := &pb.Exchange{}
		if proto.Unmarshal(body, p) != nil {
			return
		}
		x, err := flightproto.DecodeExchange(p)
		if err != nil {
			return
		}
		if _, err := flightproto.EncodeExchange(x, ""); err != nil {
			t.Fatalf("%v decoded but does not encode: %v", p, err)
		}
	})
}

// FuzzProgram feeds arbitrary plans under their right digest, as a node that has one
// could send them.
func FuzzProgram(f *testing.F) {
	fragment, err := flightproto.EncodeFragment(everyOperator(), 6)
	if err != nil {
		f.Fatal(err)
	}
	raw, _, err := flightproto.EncodeProgram(&pb.Program{Fragments: []*pb.Fragment{fragment}, Exchanges: []*pb.Exchange{{Id: 1, Kind: "merge"}}})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw)
	f.Fuzz(func(t *testing.T, raw []byte) {
		program, err := flightproto.DecodeProgram(raw, flightproto.DigestOf(raw))
		if err != nil {
			return
		}
		again, digest, err := flightproto.EncodeProgram(program)
		if err != nil {
			t.Fatal(err)
		}
		if back, err := flightproto.DecodeProgram(again, digest); err != nil || !proto.Equal(back, program) {
			t.Fatalf("%v became %v: %v", program, back, err)
		}
	})
}

func FuzzParameters(f *testing.F) {
	var list []*planner.Literal
	for _, dt := range wiretest.SampleTypes() {
		list = append(list, &planner.Literal{DataType: dt})
	}
	list = append(list, &planner.Literal{Value: int64(1), DataType: catalog.BigInt}, &planner.Literal{Value: "x", DataType: catalog.Text})
	values, err := flightproto.EncodeParameters(list)
	if err != nil {
		f.Fatal(err)
	}
	body, err := proto.Marshal(&pb.StartRequest{Parameters: values})
	if err != nil {
		f.Fatal(err)
	}
	f.Add(body)
	f.Fuzz(func(t *testing.T, body []byte) {
		request := &pb.StartRequest{}
		if proto.Unmarshal(body, request) != nil {
			return
		}
		values, err := flightproto.DecodeParameters(request.GetParameters())
		if err != nil {
			return
		}
		encoded, err := flightproto.EncodeParameters(values)
		if err != nil {
			t.Fatalf("%v decoded but does not encode: %v", values, err)
		}
		again, err := flightproto.DecodeParameters(encoded)
		if diff := cmp.Diff(values, again, wiretest.SamePlan()); err != nil || diff != "" {
			t.Fatalf("%v: %s", err, diff)
		}
	})
}

// FuzzEnvelope feeds arbitrary envelopes and tickets, which clients may hold. Only a signed one is accepted, and only
// for its own exchange. Arbitrary claims under a valid signature must decode safely.
func FuzzEnvelope(f *testing.F) {
	now := time.Unix(1_800_000_000, 0)
	a := authorityAt(now, "", 1)
	claims := flightproto.Claims{User: "ann", Roles: []string{"reader"}, Subject: "q.1", Expires: now.Add(time.Hour)}
	signed, err := a.Sign(claims)
	if err != nil {
		f.Fatal(err)
	}
	ticket, err := a.ClientTicket(&pb.Ticket{QueryId: "q.1", Fragment: 1, Exchange: 2}, claims)
	if err != nil {
		f.Fatal(err)
	}
	sent := &pb.Ticket{}
	if err := flightproto.Decode(ticket, sent, flightproto.MaxTicketBytes); err != nil {
		f.Fatal(err)
	}
	f.Add(signed, uint32(1), uint32(2))
	f.Add(sent.GetAuthorization(), uint32(1), uint32(2))
	f.Add(sent.GetAuthorization(), uint32(1), uint32(3))
	f.Fuzz(func(t *testing.T, envelope []byte, fragment, exchange uint32) {
		if _, err := a.Verify("q.1", envelope); (err == nil) != bytes.Equal(envelope, signed) {
			t.Fatalf("envelope %x: %v", envelope, err)
		}
		asked := &pb.Ticket{QueryId: "q.1", Fragment: fragment, Exchange: exchange, Client: true, Authorization: envelope}
		good := bytes.Equal(envelope, sent.GetAuthorization()) && fragment == 1 && exchange == 2
		if _, err := a.VerifyTicket(asked); (err == nil) != good {
			t.Fatalf("ticket %v: %v", asked, err)
		}
		const prefix, header = 1 + 8, 1 + 8 + sha256.Size // see Authority
		if len(envelope) < header {
			return
		}
		forged := append(bytes.Clone(signed[:header]), envelope[header:]...)
		mac := hmac.New(sha256.New, bytes.Repeat([]byte{1}, 32)) // the key of authorityAt
		mac.Write(forged[:prefix])
		mac.Write(forged[header:])
		copy(forged[prefix:], mac.Sum(nil))
		if c, err := a.Verify("q.1", forged); err == nil && (c.Subject != "q.1" || c.Pull != "") {
			t.Fatalf("an envelope for %+v is taken", c)
		}
	})
}
