//go:build !linux

package pgquorum

import "net"

func unacknowledged(net.Conn) bool { return false }
