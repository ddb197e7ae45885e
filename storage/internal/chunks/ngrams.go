package chunks

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"skein/internal/base/ngram"
	"skein/storage/internal/cache"
)

// cachedNgrams has its whole key, of which the cache's key holds only a hash.
type cachedNgrams struct {
	key  []byte
	page *ngram.Page
}

// NgramPage returns a page of a segment's filter of n-grams, through the cache. It keeps the page's key.
func (r *Reader) NgramPage(id uint64, key []byte) (*ngram.Page, error) {
	load := func() (any, int64, error) {
		var page *ngram.Page
		err := r.Value(key, func(stored []byte) (err error) {
			page, err = ngram.DecodePage(stored)
			return err
		})
		if err != nil {
			return nil, 0, err
		}
		return cachedNgrams{key, page}, page.Size(), nil
	}
	v, err := r.cached(r.cacheKey(id, cache.Ngrams).DecodedBlock(int(xxhash.Sum64(key)>>34)), load)
	if err == nil && !bytes.Equal(v.(cachedNgrams).key, key) {
		v, _, err = load()
	}
	if err != nil {
		return nil, err
	}
	return v.(cachedNgrams).page, nil
}
