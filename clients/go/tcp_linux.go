// Asks Linux whether the other end of a socket has stopped acknowledging packets.

package pgquorum

import (
	"net"
	"syscall"
)

// retransmitsOffset is the position of the byte tcpi_retransmits in struct tcp_info.
const retransmitsOffset = 2

// isRetransmitting reports whether TCP has repeated a packet twice in vain.  That tells a dead machine from a busy
// server, whose kernel still acknowledges, and from a slow link, to which TCP adapts.  If in doubt, it returns false.
func isRetransmitting(socket net.Conn) bool {
	tcp, isTCP := socket.(*net.TCPConn)
	if !isTCP {
		return false
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return false
	}

	var retransmits byte
	_ = raw.Control(func(fd uintptr) {
		// Package syscall has no function for struct tcp_info.  This one reads the first four bytes of any option.
		info, err := syscall.GetsockoptInet4Addr(int(fd), syscall.IPPROTO_TCP, syscall.TCP_INFO)
		if err == nil {
			retransmits = info[retransmitsOffset]
		}
	})
	return retransmits >= 2
}
