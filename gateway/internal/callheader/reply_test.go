package callheader

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// recorder collects response headers.
type recorder struct {
	grpc.ServerTransportStream
	sent metadata.MD
}

func (r *recorder) SetHeader(md metadata.MD) error {
	r.sent = metadata.Join(r.sent, md)
	return nil
}

func TestReplySendsOneAuthorization(t *testing.T) {
	for name, tc := range map[string]struct {
		received []string
		change   func(*Reply)
		want     []string
	}{
		"no change":       {[]string{"Bearer anonymous~a"}, func(r *Reply) { r.SetSession("a") }, nil},
		"first session":   {nil, func(r *Reply) { r.SetSession("a"); r.SetSession("b") }, []string{"Bearer anonymous~b"}},
		"session removed": {[]string{"bearer anonymous~a"}, func(r *Reply) { r.SetSession("") }, []string{"Bearer anonymous"}},
		"foreign bearer":  {[]string{"Bearer x~y"}, func(r *Reply) { r.SetSession("a") }, nil},
		"foreign scheme":  {[]string{"Basic eDp5"}, func(r *Reply) { r.SetSession("a") }, nil},
		"valid login":     {[]string{"Bearer jwt~a"}, func(r *Reply) { r.Authenticated("jwt", "a", false) }, nil},
		"renewed login":   {[]string{"Bearer old~a"}, func(r *Reply) { r.Authenticated("new", "a", true) }, []string{"Bearer new~a"}},
		"both changed":    {[]string{"Bearer old~a"}, func(r *Reply) { r.Authenticated("new", "a", true); r.SetSession("b") }, []string{"Bearer new~b"}},
	} {
		var got recorder
		ctx := grpc.NewContextWithServerTransportStream(t.Context(), &got)
		ctx = metadata.NewIncomingContext(ctx, metadata.MD{Authorization: tc.received})
		_, err := Unary(ctx, nil, func(ctx context.Context, _ any) (any, error) {
			return Unary(ctx, nil, func(ctx context.Context, _ any) (any, error) {
				tc.change(Of(ctx))
				return nil, nil
			})
		})
		if diff := cmp.Diff(tc.want, got.sent[Authorization]); diff != "" || err != nil {
			t.Errorf("%s: %s, %v", name, diff, err)
		}
	}
}

func FuzzParseBearer(f *testing.F) {
	for _, seed := range []string{"", "Bearer", "Bearer a~b", " bearer  a~b~c ", "Basic a~b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, value string) {
		login, session, ok := ParseBearer(value)
		if !ok || session == "" {
			return
		}
		if l, s, ok := ParseBearer(Bearer(login, session)); l != login || s != session || !ok {
			t.Errorf("%q has the parts %q and %q, then %q and %q", value, login, session, l, s)
		}
	})
}
