package faultproxy

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
)

// ownsPeer reports whether a process has the other end of a connection over IPv4
// loopback, as the kernel tells under /proc.
func ownsPeer(pid int, conn net.Conn) bool {
	remote, err := netip.ParseAddrPort(conn.RemoteAddr().String())
	if err != nil {
		return false
	}
	local, err := netip.ParseAddrPort(conn.LocalAddr().String())
	if err != nil {
		return false
	}
	socket, ok := socketBetween(remote, local)
	if !ok {
		return false
	}
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is well formed
	for _, file := range open {
		if target, err := os.Readlink(file); err == nil && target == socket {
			return true
		}
	}
	return false
}

// socketBetween names the socket that is bound to one address and connected to
// another as links in /proc do.
func socketBetween(own, peer netip.AddrPort) (string, bool) {
	f, err := os.Open("/proc/net/tcp")
	if err != nil {
		return "", false
	}
	defer func() { _ = f.Close() }() // it was only read
	ends := procAddress(own) + " " + procAddress(peer) + " "
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if _, rest, ok := strings.Cut(lines.Text(), ": "); ok && strings.HasPrefix(rest, ends) {
			if fields := strings.Fields(rest); len(fields) > 8 {
				return "socket:[" + fields[8] + "]", true
			}
		}
	}
	return "", false
}

// procAddress is an IPv4 address and port as in /proc/net/tcp: a number of the
// machine's byte order in hexadecimal digits, and the port.
func procAddress(a netip.AddrPort) string {
	ip := a.Addr().Unmap().As4()
	return fmt.Sprintf("%08X:%04X", binary.NativeEndian.Uint32(ip[:]), a.Port())
}
