package iceberg

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"skein/internal/files/store"
)

const (
	// manyMetadataFiles is the size from which a metadata folder with a hint is not listed for each statement.
	manyMetadataFiles = 200
	// listingTTL bounds how long a metadata file goes unnoticed if its name is not the next version's, as when a
	// catalog has taken over the table.
	listingTTL = time.Minute
)

// listedKey is the lake.Cache key of a listed: the table's folder.
type listedKey string

// listed caches the current metadata file of a large folder that has a version hint.
type listed struct {
	hint string
	file store.Entry
	at   time.Time // of the last listing
}

// current returns the current file without a listing. It reports false if a listing is needed, and after any error,
// which the listing will report.
func (l *listed) current(ctx context.Context, s *store.Store, folder, hint string) (store.Entry, bool) {
	if time.Since(l.at) > listingTTL {
		return store.Entry{}, false
	}
	urls := []string{l.file.URL}
	if match := versionName.FindStringSubmatch(path.Base(l.file.URL)); match != nil && match[1] != "" {
		number, _ := strconv.ParseInt(match[1], 10, 64) // It has at most 18 digits.
		if hint != l.hint {
			hinted, err := strconv.ParseInt(strings.TrimPrefix(hint, "v"), 10, 64)
			if err != nil || hinted <= number {
				return store.Entry{}, false
			}
			number, urls = hinted, append(urls, fmt.Sprintf("%s%sv%d.metadata.json", folder, metadataFolder, hinted))
		}
		// A writer updates the hint after its commit, and may fail to.
		return l.probe(ctx, s, urls, successors(folder, number))
	}
	if hint != l.hint {
		return store.Entry{}, false
	}
	return l.probe(ctx, s, urls, nil)
}

// successors returns the names that the version after number may have.
func successors(folder string, number int64) (urls []string) {
	for _, suffix := range []string{".metadata.json", ".gz.metadata.json", ".metadata.json.gz"} {
		urls = append(urls, fmt.Sprintf("%s%sv%d%s", folder, metadataFolder, number+1, suffix))
	}
	return urls
}

// probe returns the last of the present files, if all of them exist, the first is unchanged, and no absent one exists.
func (l *listed) probe(ctx context.Context, s *store.Store, present, absent []string) (store.Entry, bool) {
	// Writers remove the oldest versions first. So the successors are looked up before the file that they would follow.
	missing := make([]bool, len(absent))
	var lookups sync.WaitGroup
	for i, url := range absent {
		lookups.Go(func() {
			exists, err := s.Exists(ctx, url)
			missing[i] = err == nil && !exists
		})
	}
	if lookups.Wait(); slices.Contains(missing, false) {
		return store.Entry{}, false
	}
	file, err := s.Stat(ctx, present[0])
	if err != nil || file.Key() != l.file.Key() {
		return store.Entry{}, false
	}
	if len(present) > 1 {
		file, err = s.Stat(ctx, present[1])
	}
	return file, err == nil
}
