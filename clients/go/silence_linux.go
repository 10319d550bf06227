package pgquorum

import (
	"net"
	"syscall"
)

// unacknowledged is true if TCP has repeated a packet twice in vain.  That tells a dead machine from a busy server,
// whose kernel still answers, and from a slow link, to which TCP adapts.
func unacknowledged(socket net.Conn) (silent bool) {
	if tcp, ok := socket.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) {
				// This reads any four bytes.  The third of struct tcp_info is tcpi_retransmits.
				info, err := syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO)
				silent = err == nil && info[2] >= 2
			})
		}
	}
	return silent
}
