package worker_test

import (
	"bytes"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
	"skein/flightproto/pb"
	"skein/planner"
	"skein/sqlstate"
	"skein/worker"
)

// authority has one key, whose secret is a number.
func authority(secret byte) *flightproto.Authority {
	return flightproto.NewAuthority(func() []catalog.SigningKey {
		return []catalog.SigningKey{{ID: 1, Secret: bytes.Repeat([]byte{secret}, 32)}}
	}, "", time.Now)
}

func sign(t *testing.T, a *flightproto.Authority, subject string, life time.Duration) []byte {
	t.Helper()
	envelope, err := a.Sign(flightproto.Claims{User: "ann", Subject: subject, Expires: time.Now().Add(life)})
	if err != nil {
		t.Fatal(err)
	}
	return envelope
}

// A worker that pulls from another passes the query's envelope and the
// generation of the producer's tablet on; it signs what it asks for itself.
func TestWorkersShowEnvelopesToEachOther(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	table := c.createTable("t", nil, 0)
	header := &pb.WriteHeader{TransactionId: "w", AutoCommit: true, Authorization: sign(t, authority(1), "w", time.Hour)}
	if _, err := c.nodes[0].change(table, header, table.ArrowSchema(), rows(t, 0, 1000)); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		generation uint64
		reason     flightproto.Reason
	}{"the generation": {table.Tablets[0].Generation, ""}, "another generation": {table.Tablets[0].Generation + 1, flightproto.StaleMetadata}} {
		p := newPlan()
		inner := p.exchange(p.scan(c.nodes[0], table, 0, nil), 1, merge(table))
		relay := p.fragment(c.nodes[1], table.Tablets[0].ID, &planner.ExchangeSource{Exchange: inner.ID, Schema: table.ArrowSchema()})
		outer := p.exchange(relay, coordinator, merge(table))
		envelope := sign(t, authority(1), p.id, time.Hour)
		for n, request := range p.requests(t, c.nodes[0].clock.Now()) {
			request.Authorization = envelope
			for _, f := range request.Fragments {
				if f.Id == uint32(inner.Producer) {
					f.TabletGeneration = table.Tablets[0].Generation
				}
			}
			request.Exchanges[inner.ID].ProducerGeneration = test.generation
			if _, err := n.conn.StartFragments(t.Context(), request); err != nil {
				t.Fatal(err)
			}
		}
		ticket := p.ticket(outer)
		ticket.Authorization = envelope
		s, err := c.nodes[1].conn.Fetch(t.Context(), ticket, outer.Schema)
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		for {
			b, nextErr := s.Next(t.Context())
			if err = nextErr; err != nil || b == nil {
				break
			}
			got += b.Rows()
		}
		s.Close()
		if flightproto.ReasonOf(err) != test.reason || (test.reason == "" && (err != nil || got != 1000)) {
			t.Errorf("%s: %d rows, %v", name, got, err)
		}
		for _, n := range c.nodes {
			if _, err := n.conn.Cancel(t.Context(), p.id, "over", envelope); err != nil {
				t.Error(err)
			}
		}
	}
}

// In a cluster with a secret, even the metadata, which holds the keys, is refused to callers without the secret.
func TestSecretsCloseTheMetadata(t *testing.T) {
	t.Parallel()
	const secret = "correct horse battery staple"
	none := func() []catalog.SigningKey { return nil }
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = flightproto.NewAuthority(none, secret, time.Now) })
	n := c.nodes[0]
	if _, err := n.conn.Meta(t.Context(), "snapshot", []byte(`{}`), nil); sqlstate.CodeOf(err) != sqlstate.InvalidAuthorization {
		t.Errorf("without the secret: %v", err)
	}
	envelope, err := flightproto.NewAuthority(none, secret, time.Now).SignMeta("gateway")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := n.conn.Meta(t.Context(), "snapshot", []byte(`{}`), envelope); err != nil {
		t.Errorf("with the secret: %v", err)
	}
	open := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	if _, err := open.nodes[0].conn.Meta(t.Context(), "snapshot", []byte(`{}`), nil); err != nil {
		t.Errorf("without any secret: %v", err)
	}
}

// A node whose clock is behind must be able to ask for the time, and for nothing else.
func TestOnlyAPingOutlivesItsEnvelope(t *testing.T) {
	t.Parallel()
	const secret, ping = "correct horse battery staple", `{"stale":true}`
	signer := func(secret string) *flightproto.Authority {
		return flightproto.NewAuthority(func() []catalog.SigningKey { return nil }, secret, time.Now)
	}
	n := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = signer(secret) }).nodes[0]
	for _, c := range []struct {
		secret, subject, command, body string
		want                           sqlstate.Code
	}{
		{secret, flightproto.SubjectMeta, "version", ping, ""},
		{secret, flightproto.SubjectMeta, "version", `{}`, sqlstate.InsufficientPrivilege},
		{secret, flightproto.SubjectMeta, "snapshot", ping, sqlstate.InsufficientPrivilege},
		{secret, "a query", "version", ping, sqlstate.InsufficientPrivilege},
		{"another secret", flightproto.SubjectMeta, "version", ping, sqlstate.InvalidAuthorization},
	} {
		expired := sign(t, signer(c.secret), c.subject, -time.Hour)
		if _, err := n.conn.Meta(t.Context(), c.command, []byte(c.body), expired); sqlstate.CodeOf(err) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestEnvelopesMustCoverTheTables(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(cfg *worker.Config) { cfg.Authority = authority(1) })
	n, table := c.nodes[0], c.createTable("t", nil, 0)
	for want, covered := range map[sqlstate.Code][]catalog.TableID{"": {table.ID + 1, table.ID}, sqlstate.InsufficientPrivilege: {table.ID + 1}} {
		envelope := func(subject string) []byte {
			signed, err := authority(1).Sign(flightproto.Claims{
				User: "ann", Subject: subject, Expires: time.Now().Add(time.Hour), Coverage: &flightproto.Coverage{Tables: covered},
			})
			if err != nil {
				t.Fatal(err)
			}
			return signed
		}
		header := &pb.WriteHeader{TransactionId: "w" + string(want), AutoCommit: true, Authorization: envelope("w" + string(want))}
		if _, err := n.change(table, header, table.ArrowSchema(), rows(t, 0, 10)); sqlstate.CodeOf(err) != want {
			t.Errorf("a write covered for %v: %v", covered, err)
		}
		tablet, txn := uint64(table.Tablets[0].ID), "inline"+string(want)
		lookup := &pb.LookupRequest{TableId: uint64(table.ID), TabletId: tablet, Snapshot: n.clock.Now()}
		if _, err := n.conn.LookUp(t.Context(), &pb.Ticket{QueryId: "q", Authorization: envelope(flightproto.SubjectLookup), Lookup: lookup}); sqlstate.CodeOf(err) != want {
			t.Errorf("a lookup covered for %v: %v", covered, err)
		}
		lookup.Lock = &pb.LockRequest{TransactionId: txn}
		if _, err := n.conn.LookUp(t.Context(), &pb.Ticket{Authorization: envelope(flightproto.SubjectLookup), Lookup: lookup}); sqlstate.CodeOf(err) != sqlstate.InsufficientPrivilege {
			t.Errorf("a lock without the envelope of its transaction: %v", err)
		}
		if _, err := n.conn.Transact(t.Context(), &pb.TransactRequest{
			Step: pb.TransactRequest_PREPARE, TransactionId: txn, TabletId: tablet, PrimaryTabletId: tablet, Authorization: envelope(txn),
			Write: &pb.WriteHeader{TransactionId: txn, TableId: uint64(table.ID), Snapshot: n.clock.Now()},
		}); sqlstate.CodeOf(err) != want {
			t.Errorf("an inline write covered for %v: %v", covered, err)
		}
		p := newPlan()
		p.exchange(p.scan(n, table, 0, nil), coordinator, merge(table))
		request := p.requests(t, n.clock.Now())[n]
		request.Authorization = envelope(p.id)
		if _, err := n.conn.StartFragments(t.Context(), request); sqlstate.CodeOf(err) != want {
			t.Errorf("a scan covered for %v: %v", covered, err)
		}
		if _, err := n.conn.Cancel(t.Context(), p.id, "over", request.Authorization); err != nil {
			t.Error(err)
		}
	}
}
