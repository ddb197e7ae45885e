// Package sweep deletes the objects of cold rows that nothing needs, and finds those that are missing or damaged. Nothing
// else deletes from the bucket. docs/internals/sweep.md explains the protocol.
//
// Any actor may pause or die between any two requests, so nothing here depends on being the only sweeper, or on the time:
//
//   - An object is garbage only if it can never be named again (survey.verdict). A late deletion is thus harmless.
//   - Clusters with the same id find each other's markers, and then both stop (Sweeper.Check). A cluster checks around
//     each upload, and between listing an object and deleting it.
//   - A pin keeps the objects of a fork, or of a copy that is not running. The delay leaves time to write it.
//   - A missing answer keeps everything that it could concern.
//
// The bucket must show a finished write to each later read and listing. It need not support conditional writes.
package sweep
