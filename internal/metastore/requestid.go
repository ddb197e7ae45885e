package metastore

import (
	"reflect"
	"strconv"
	"strings"
)

// dateSeparator stands between a request id and its date.
const dateSeparator = "@v"

// Dated returns a copy of a request whose id includes a date: a metadata version that the sender saw before the first
// attempt. If the meta group has evicted an answer of a later version, the request may be a duplicate, and fails with
// 40003 instead of running. A request that has no id or is already dated is returned unchanged.
func Dated(request any, version uint64) any {
	value := reflect.Indirect(reflect.ValueOf(request))
	if value.Kind() != reflect.Struct || version == 0 {
		return request
	}
	dated := reflect.New(value.Type()).Elem()
	dated.Set(value)
	id := dated.FieldByName("RequestID")
	if id.Kind() != reflect.String || id.String() == "" || strings.Contains(id.String(), dateSeparator) {
		return request
	}
	id.SetString(id.String() + dateSeparator + strconv.FormatUint(version, 10))
	return dated.Interface()
}

// Identified returns a copy of a request with the id that newID returns. A request that has an
// id already, or needs none, is returned as it is.
func Identified(request Request, newID func() string) Request {
	value := reflect.Indirect(reflect.ValueOf(request))
	if id := value.FieldByName("RequestID"); id.Kind() != reflect.String || id.String() != "" {
		return request
	}
	identified := reflect.New(value.Type()).Elem()
	identified.Set(value)
	identified.FieldByName("RequestID").SetString(newID())
	return identified.Interface().(Request)
}

// CutDate splits the id of a request. The version is 0 if the request is not dated.
func CutDate(dated string) (id string, version uint64) {
	id, date, _ := strings.Cut(dated, dateSeparator)
	version, err := strconv.ParseUint(date, 10, 64)
	if err != nil {
		return dated, 0
	}
	return id, version
}
