package pgquorum

import (
	"context"
	"net"
	"slices"
	"testing"
)

// A link that needs longer than dialTimeout costs one dial of the first login, and works in the second.
func TestSlowDial(t *testing.T) {
	var limited []bool
	slowDial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		_, isLimited := ctx.Deadline()
		limited = append(limited, isLimited)
		if isLimited {
			<-ctx.Done()
		}
		return nil, ctx.Err()
	}

	var d dialer
	firstLogin := d.forLogin(slowDial)
	for range 2 {
		if _, err := firstLogin(context.Background(), "tcp", "member"); err == nil {
			t.Error("the first login has waited for the link")
		}
	}
	if _, err := d.forLogin(slowDial)(context.Background(), "tcp", "member"); err != nil {
		t.Errorf("the second login has failed: %v", err)
	}
	if !slices.Equal(limited, []bool{true, false}) {
		t.Errorf("dials with a limit: %v", limited)
	}
}
