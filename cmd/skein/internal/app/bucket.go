package app

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"skein/consensus"
	"skein/internal/cli/config"
	"skein/internal/files/coldstore"
	"skein/internal/files/store"
	"skein/storage"
)

// openBucket opens the bucket of cold rows, if the settings name one. It returns files without an entry of s3_roots that
// serves only the bucket.
func (p *process) openBucket(c config.ColdRows, files config.Files, data string) (config.Files, error) {
	if c.Bucket == "" {
		return files, nil
	}
	isBucket := func(root string) bool { return strings.TrimSuffix(root, "/") == strings.TrimSuffix(c.Bucket, "/") }
	settings := coldstore.Config{Location: c.Bucket, S3: sharedS3(files), Personal: p.embedded}
	if at := slices.IndexFunc(files.S3Roots, func(r config.S3Root) bool { return isBucket(r.Root) }); at >= 0 {
		settings.S3, settings.Personal = ownS3(files.S3Roots[at]), false
		if !slices.ContainsFunc(files.FileRoots, isBucket) {
			files.S3Roots = slices.Delete(slices.Clone(files.S3Roots), at, at+1)
		}
	}
	bucket, err := coldstore.Open(settings)
	if err != nil {
		return files, err
	}
	p.onStop("bucket", func(context.Context) error {
		bucket.Close()
		return nil
	})
	// A worker empties its directory when it is removed or replaced, and the bucket has the only copy of its rows.
	if dir, err := filepath.Abs(data); err == nil && strings.HasPrefix(bucket.Location()+"/", dir+"/") {
		return files, fmt.Errorf("bucket is %s, which is within the data directory; give a folder outside it", bucket.Location())
	}
	p.coldRows, p.bucket, p.bucketSecrets = c, bucket, settings.S3.SecretFiles()
	return files, nil
}

// useBucket gives a node the process's bucket, if it has one.
func (p *process) useBucket(node *consensus.NodeConfig) error {
	if p.bucket == nil {
		return nil
	}
	if err := p.checkBucketFolder(node); err != nil {
		return err
	}
	volume := storage.VolumeBytes(node.DataDir)
	if volume == 0 { // A new node has yet to create its directory.
		volume = storage.VolumeBytes(filepath.Dir(node.DataDir))
	}
	node.Host.Bucket, node.BucketCacheBytes = p.bucket, p.coldRows.BucketCacheBytes(volume)
	return nil
}

// checkBucketFolder creates the folder for a new single-node database. In any other case, a missing folder may be on a volume that
// is not mounted, and a new one would hide that.
func (p *process) checkBucketFolder(node *consensus.NodeConfig) error {
	folder := p.bucket.Location()
	if store.IsObject(folder) {
		return nil
	}
	if _, err := os.Stat(node.DataDir); node.Standalone && errors.Is(err, fs.ErrNotExist) {
		if err := os.MkdirAll(folder, 0o700); err != nil {
			return fmt.Errorf("creating the folder of the setting bucket: %w", err)
		}
	} else if _, err := os.Stat(folder); err != nil {
		p.logger.Warn("cold rows can be neither read nor written until the bucket's folder is created or mounted", "error", err)
	}
	return nil
}

// coldBuckets returns the locations that SQL must not reach as files. A gateway learns them from the workers' records.
func (p *process) coldBuckets() []string {
	var locations []string
	if g := p.gateway.Load(); g != nil {
		locations = g.Buckets()
	}
	if p.bucket != nil && !slices.Contains(locations, p.bucket.Location()) {
		locations = append(locations, p.bucket.Location())
	}
	return locations
}
