package certfiles_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"net/url"
	"testing"

	"skein/internal/base/certfiles"
)

func TestCommonNameStandsInForTheURI(t *testing.T) {
	workers, gateway := certfiles.Owner{Cluster: "c", Workers: true}, certfiles.Owner{Cluster: "c"}
	for _, c := range []struct {
		name string
		uris []*url.URL
		want certfiles.Owner
	}{
		{"skein://c/worker", nil, workers},
		{"skein://c/worker", []*url.URL{gateway.URI()}, gateway},
		{"anything", []*url.URL{workers.URI()}, workers},
		{"worker", nil, certfiles.Owner{}},
		{"skein://c/workers", nil, certfiles.Owner{}},
	} {
		got, err := certfiles.OwnerOf(&x509.Certificate{Subject: pkix.Name{CommonName: c.name}, URIs: c.uris})
		if got != c.want || (err != nil) != (c.want == certfiles.Owner{}) {
			t.Errorf("%s with %v: got %v, %v", c.name, c.uris, got, err)
		}
	}
}
