package store

import "testing"

func TestOnlyAnETagShowsThatAnObjectIsTheSame(t *testing.T) {
	for etag, want := range map[string]bool{`"1"`: true, "": false} {
		a, b := objectEntry("s3://b/k", 1, etag, 0), objectEntry("s3://b/k", 1, etag, 0)
		if (a == b) != want || (a.Key() == b.Key()) != want {
			t.Errorf("the ETag %q gives %s and %s", etag, a.Key(), b.Key())
		}
	}
}
