// Package containers runs programs as a container engine would, in Linux namespaces.
//
// A container gets a fresh copy of an image's files as its root, its mounts, its environment, a
// host name, a user, and a new address on a bridge. It gets no cgroup and no system call filter.
// The bridge is in the test's own network namespace, from which nothing else is reachable.
package containers
