package sweep

import (
	"context"
	"maps"
	"slices"

	"skein/storage"
)

// listing has the objects of cold rows below one cluster's id, with their sizes.
type listing struct {
	sizes     map[string]int64
	hasNotice bool
}

func noticeName(cluster string) string { return cluster + "/notice" }

func (s *Sweeper) list(ctx context.Context, cluster string) (listing, error) {
	l := listing{sizes: map[string]int64{}}
	err := s.Bucket.Walk(ctx, cluster+"/", func(name string, size int64) error {
		if clusterOf(name) == cluster {
			l.sizes[name] = size
		}
		l.hasNotice = l.hasNotice || name == noticeName(cluster)
		return nil
	})
	return l, err
}

func (l listing) names() []string { return slices.Sorted(maps.Keys(l.sizes)) }

// clusterOf returns the id in the name of an object of cold rows, and "" for any other name.
func clusterOf(name string) string {
	if cluster, _, _, _, ok := storage.ParseObjectName(name); ok {
		return cluster
	}
	return ""
}
