package app

import (
	"context"
	"slices"

	"skein/consensus"
	"skein/internal/cli/config"
	"skein/internal/files/store"
)

// openFiles opens the store of the files that SQL may access. private are the process's
// data directory and key files; empty names are ignored. The data directories of other
// workers on this machine are private too.
func (p *process) openFiles(c config.Files, private ...string) (err error) {
	var own []store.S3Root
	for _, r := range c.S3Roots {
		own = append(own, store.S3Root{Root: r.Root, S3: ownS3(r)})
	}
	p.files, err = store.New(store.Config{
		Roots: c.FileRoots, Private: slices.Concat(private, p.bucketSecrets, []string{c.ConfigFile, p.settings.HTTPKey}),
		PrivateMarker: consensus.IdentityFile, ColdBuckets: p.coldBuckets, Personal: p.embedded, S3: sharedS3(c), S3Roots: own,
	})
	p.onStop("files", func(context.Context) error {
		p.files.Close()
		return nil
	})
	return err
}

// openFilesAndBucket is openFiles for a process with a worker, whose data directory is data.
func (p *process) openFilesAndBucket(c config.Files, cold config.ColdRows, data string, private ...string) error {
	c, err := p.openBucket(cold, c, data)
	if err != nil {
		return err
	}
	return p.openFiles(c, private...)
}

func sharedS3(c config.Files) store.S3 {
	return store.S3{
		Endpoint: c.S3Endpoint, Region: c.S3Region, URLStyle: c.S3URLStyle, Timeout: c.S3Timeout, Credentials: c.S3Credentials,
		AccessKeyID: c.S3AccessKeyID, SecretAccessKey: c.S3SecretAccessKey, SessionToken: c.S3SessionToken,
	}
}

func ownS3(r config.S3Root) store.S3 {
	return store.S3{
		Endpoint: r.Endpoint, Region: r.Region, URLStyle: r.URLStyle, Timeout: r.Timeout,
		Credentials: r.Credentials, Profile: r.Profile, RoleARN: r.RoleARN, ExternalID: r.ExternalID,
		AccessKeyID: r.AccessKeyID, SecretAccessKey: r.SecretAccessKey, SessionToken: r.SessionToken,
	}
}
