package flightproto_test

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"skein/catalog"
	"skein/flightproto"
)

func TestASharedEnvelopeEndsLikeAnyOther(t *testing.T) {
	now, keys := time.Now(), []catalog.SigningKey{{ID: 1, Secret: bytes.Repeat([]byte{1}, 32)}}
	a := flightproto.NewAuthority(func() []catalog.SigningKey { return keys }, "", func() time.Time { return now })
	sign := func(user string) []byte {
		envelope, err := a.Sign(flightproto.Claims{User: user, Subject: flightproto.SubjectLookup, Expires: now.Add(time.Hour)})
		if err != nil {
			t.Fatal(err)
		}
		return envelope
	}
	for i := range 3000 { // more than the authority remembers
		user := fmt.Sprint("user", i/2)
		if claims, err := a.VerifyShared(flightproto.SubjectLookup, sign(user)); err != nil || claims.User != user {
			t.Fatalf("%+v, %v", claims, err)
		}
	}
	envelope := sign("ann")
	expect := func(what, subject string, envelope []byte, valid bool) {
		t.Helper()
		if _, err := a.VerifyShared(subject, envelope); (err == nil) != valid {
			t.Errorf("%s: %v", what, err)
		}
	}
	expect("the first use", flightproto.SubjectLookup, envelope, true)
	expect("another subject", "q", envelope, false)
	expect("another user", flightproto.SubjectLookup, bytes.Replace(envelope, []byte("ann"), []byte("bob"), 1), false)
	now = now.Add(2 * time.Hour)
	expect("after its end", flightproto.SubjectLookup, envelope, false)
	now = now.Add(-2 * time.Hour)
	expect("before its end", flightproto.SubjectLookup, envelope, true)
	keys = nil
	expect("without its key", flightproto.SubjectLookup, envelope, false)
}
