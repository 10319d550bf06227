//go:build !linux

// The counterpart of tcp_linux.go for other systems.

package pgquorum

import "net"

// isRetransmitting cannot ask the kernel here, so only the response timeout detects a dead machine.
func isRetransmitting(net.Conn) bool { return false }
