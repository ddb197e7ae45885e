package icebergrest

import (
	"bytes"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
)

func TestKeysOutlastAFailureToVend(t *testing.T) {
	var vended atomic.Bool
	c, _ := serve(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("X-Iceberg-Access-Delegation") == "":
			fmt.Fprint(w, `{"metadata": {}}`)
		case vended.Swap(true):
			w.WriteHeader(http.StatusForbidden)
		default:
			fmt.Fprint(w, `{"metadata": {}, "config": {"s3.access-key-id": "first", "s3.secret-access-key": "s"}}`)
		}
	})
	table, err := c.table(someTable.Path)
	for load := 0; err == nil && load < 2; load++ {
		_, err = table.Load(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	if keys, _ := table.creds.Encode(t.Context()); !bytes.Contains(keys, []byte("first")) {
		t.Errorf("the credentials have %s", keys)
	}
}
