package store

import (
	"context"
	"errors"
	"io/fs"
	"net/http"

	"gocloud.dev/blob"

	"skein/sqlstate"
)

// WriteNew writes a file whose name must not exist, and fails with DuplicateFile otherwise.
// Of concurrent calls at most one succeeds, provided that an object store obeys If-None-Match.
// The file appears whole or not at all. It may have appeared after any error, even DuplicateFile,
// because a request whose answer is lost is repeated.
func (s *Store) WriteNew(ctx context.Context, name string, data []byte) error {
	url, r, err := s.resolveFile(name)
	if err != nil {
		return err
	}
	return r.writeNew(ctx, url, data)
}

func (f *fileSystem) writeNew(ctx context.Context, url string, data []byte) error {
	upload, err := f.create(ctx, url)
	if err != nil {
		return err
	}
	u := upload.(*localUpload)
	defer u.Abort()
	if _, err = u.Write(data); err == nil {
		err = errors.Join(u.file.Sync(), u.file.Close())
	}
	if err == nil {
		err = u.dir.Link(u.temporary, u.name) // Unlike a rename, a link replaces nothing.
	}
	if errors.Is(err, fs.ErrExist) {
		return taken(url)
	} else if err == nil {
		err = syncFolder(u.dir)
	}
	return localError("write", url, err)
}

func (b *bucket) writeNew(ctx context.Context, url string, data []byte) error {
	// The buffer holds all data, so that one request carries the condition.
	err := b.blobs.WriteAll(ctx, b.key(url), data, &blob.WriterOptions{
		ContentType: "application/octet-stream", IfNotExist: true, BufferSize: max(partBytes, len(data)+1),
	})
	// S3 answers 409 while another conditional write of the key is in progress.
	if status := statusOf(err); status == http.StatusPreconditionFailed || status == http.StatusConflict {
		return taken(url)
	}
	return s3Error(ctx, "write", url, err)
}

func taken(url string) error { return sqlstate.New(sqlstate.DuplicateFile, "%s already exists", url) }
