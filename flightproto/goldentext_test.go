package flightproto_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"skein/flightproto"
)

// TestTextsGolden pins the strings of the protocol. For example, renaming a reason would stop other releases from
// retrying.
func TestTextsGolden(t *testing.T) {
	var out strings.Builder
	list := func(kind string, texts ...string) {
		for _, text := range texts {
			fmt.Fprintf(&out, "%s %s\n", kind, text)
		}
	}
	list("action", flightproto.ActionStart, flightproto.ActionCancel, flightproto.ActionRefill, flightproto.ActionKeys, flightproto.ActionRenew,
		flightproto.ActionReport, flightproto.ActionTransact, flightproto.ActionMeta, flightproto.ActionStatus)
	list("subject", flightproto.SubjectMeta, flightproto.SubjectStatus)
	list("role", flightproto.RoleSuperuser)
	for _, r := range []flightproto.Reason{
		flightproto.StaleMetadata, flightproto.TabletMoved, flightproto.TabletSplit, flightproto.NotStarted,
		flightproto.Reservation, flightproto.Cancelled, flightproto.Unavailable, flightproto.UnknownPlan,
	} {
		list("reason", string(r))
	}
	for _, detail := range status.Convert(flightproto.ToStatus(errors.New("failed"))).Proto().GetDetails() {
		list("error", detail.GetTypeUrl())
	}
	end := flightproto.NewBatchWriter(nil, arrow.NewSchema(nil, nil), nil).Trailer()
	for _, trailer := range []metadata.MD{flightproto.ClockTrailer(7), end} {
		for name, values := range trailer {
			list("trailer", fmt.Sprint(name, " ", values))
		}
	}
	whole := reflect.New(reflect.TypeFor[flightproto.WorkerStatus]()).Elem()
	fill(whole)
	text, err := json.Marshal(whole.Interface())
	if err != nil {
		t.Fatal(err)
	}
	list("status", string(text))
	golden(t, "texts.txt", out.String())
}

// fill sets a value and all that is in it, so that no field is left out of its JSON.
func fill(v reflect.Value) {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0))
	case reflect.Map:
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		fill(key)
		fill(value)
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(key, value)
	case reflect.Bool:
		v.SetBool(true)
	case reflect.String:
		v.SetString("x")
	default:
		v.Set(reflect.ValueOf(1).Convert(v.Type())) // all others are numbers
	}
}
