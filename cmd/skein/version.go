package main

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"
)

// currentRelease is the number of the release that this source is.
const currentRelease = "0.7.0"

// release is set by the linker, for `make VERSION=...`. The Dockerfile may set it to "".
var release = ""

// version names the release of the running binary.
func version() string { return cmp.Or(release, currentRelease) }

// builtFrom returns " (commit ID)", or "" if the build has not recorded its commit.
func builtFrom() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	revision, modified := "", ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = "+changes"
		}
	}
	if revision == "" {
		return ""
	}
	return " (commit " + revision + modified + ")"
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "skein %s %s/%s %s%s\n", version(), runtime.GOOS, runtime.GOARCH, runtime.Version(), builtFrom())
			return err
		},
	}
}
