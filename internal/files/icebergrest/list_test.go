package icebergrest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skein/sqlstate"
)

func anyName(string) bool { return true }

func TestList(t *testing.T) {
	answers := map[string]string{
		"config":                             `{}`,
		"namespaces?pageToken=":              `{"namespaces": [["z"], [".."], ["with.dot"], []], "next-page-token": "&"}`,
		"namespaces?pageToken=%26":           `{"namespaces": [["a"]], "next-page-token": null}`,
		"namespaces?parent=a&pageToken=":     `{"namespaces": [["a", "b"]]}`,
		"namespaces?parent=z&pageToken=":     `{"namespaces": [["a"], ["z"]]}`,
		"namespaces/a%1Fb/tables?pageToken=": `{"identifiers": [{"name": "u"}, {"name": "x/y"}, {"name": "t"}]}`,
	}
	c, _ := serve(t, Config{}, func(w http.ResponseWriter, r *http.Request) {
		answer, ok := answers[strings.TrimPrefix(r.RequestURI, "/v1/")]
		if !ok {
			w.WriteHeader(http.StatusForbidden)
		}
		fmt.Fprint(w, answer)
	})
	got, err := c.List(t.Context(), "c", Filter{Namespace: anyName, Table: anyName, Columns: true})
	if want := "[{a []} {a.b [{t []} {u []}]} {z []}]"; err != nil || fmt.Sprint(got) != want {
		t.Errorf("got %v, %v, want %s", got, err, want)
	}
}

func TestEndlessListings(t *testing.T) {
	for answer, want := range map[string]sqlstate.Code{
		`{"next-page-token": "same"}`:                                  sqlstate.IOError,
		`{"namespaces": [` + strings.Repeat("[],", maxListed) + `[]]}`: sqlstate.ProgramLimitExceeded,
	} {
		c, _ := serve(t, Config{}, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, answer) })
		if _, err := c.List(t.Context(), "c", Filter{Namespace: anyName}); sqlstate.CodeOf(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
