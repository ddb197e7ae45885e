// Package backupstore reads and writes the files of a backup location, which is a folder or an S3 prefix.
//
// It stores rows as Arrow IPC files, and descriptions of them as documents. If a store has recipients, it encrypts
// the rows and the bodies of documents with age. Sizes and checksums are those of the stored bytes, so that files
// can be checked, reused and pruned without a private key.
package backupstore
