package ops

import (
	"net/http"
	"testing"
)

func TestServeMetrics(t *testing.T) {
	address, stop, err := ServeMetrics("127.0.0.1:0", NewProcessRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	for path, want := range map[string]int{"/metrics": http.StatusOK, "/healthz": http.StatusOK, "/readyz": http.StatusNotFound} {
		response, err := http.Get("http://" + address.String() + path)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != want {
			t.Errorf("%s: %s", path, response.Status)
		}
	}
	if _, _, err := ServeMetrics(address.String(), nil); err == nil {
		t.Error("an address in use was accepted")
	}
}
