package faultproxy

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// ownsSocket reports whether a process has a socket that peerSocket has named.
func ownsSocket(pid int, socket string) bool {
	open, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is well formed
	for _, file := range open {
		if target, err := os.Readlink(file); err == nil && target == socket {
			return true
		}
	}
	return false
}

// diagRequest is a netlink message with Linux's inet_diag_req_v2.
type diagRequest struct {
	Header              unix.NlMsghdr
	Family, Protocol    uint8
	_                   [2]byte
	States              uint32
	Ports               [4]byte // of the source and the destination
	Source, Destination [16]byte
	Interface           uint32
	Cookie              uint64
}

// peerSocket names the socket at the other end of a connection over IPv4 loopback, as the links in /proc do. It asks the kernel
// for that one socket. Reading /proc/net/tcp takes so long that a busy machine falls behind the workers' connections.
func peerSocket(conn net.Conn) (string, bool) {
	const inodeAt = unix.SizeofNlMsghdr + 68 // in inet_diag_msg
	peer, own := conn.RemoteAddr().(*net.TCPAddr), conn.LocalAddr().(*net.TCPAddr)
	r := diagRequest{Family: unix.AF_INET, Protocol: unix.IPPROTO_TCP, States: ^uint32(0), Cookie: ^uint64(0)}
	r.Header = unix.NlMsghdr{Len: uint32(binary.Size(r)), Type: unix.SOCK_DIAG_BY_FAMILY, Flags: unix.NLM_F_REQUEST}
	binary.BigEndian.PutUint32(r.Ports[:], uint32(peer.Port)<<16|uint32(own.Port))
	copy(r.Source[:], peer.IP.To4())
	copy(r.Destination[:], own.IP.To4())
	request, _ := binary.Append(nil, binary.NativeEndian, r) // its size is fixed

	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, unix.NETLINK_SOCK_DIAG)
	if err != nil {
		return "", false
	}
	kernel := os.NewFile(uintptr(fd), "sock_diag")
	defer func() { _ = kernel.Close() }() // it buffers nothing
	if _, err := kernel.Write(request); err != nil {
		return "", false
	}
	reply := make([]byte, 1<<10)
	if n, err := kernel.Read(reply); err != nil || n < inodeAt+4 || binary.NativeEndian.Uint16(reply[4:]) != unix.SOCK_DIAG_BY_FAMILY {
		return "", false
	}
	return fmt.Sprintf("socket:[%d]", binary.NativeEndian.Uint32(reply[inodeAt:])), true
}
