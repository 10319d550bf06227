// Replays the traces that the machines of all three libraries pass.  test/libraries/traces/README.md in pg_quorum's
// repository has their format.

package machine

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
)

var classesByName = map[string]ItemClass{
	"holding": ClassHolding, "leaving": ClassLeaving, "waiting": ClassWaiting, "new": ClassNew,
}

func TestTraces(t *testing.T) {
	folder := cmp.Or(os.Getenv("PGQ_TRACES"), "../../../../test/libraries/traces")
	paths, _ := filepath.Glob(filepath.Join(folder, "*.jsonl"))
	if len(paths) == 0 {
		t.Fatalf("%s has no traces", folder)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) { replay(t, path) })
	}
}

// replay stops at the first line whose result differs.
func replay(t *testing.T, path string) {
	trace, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	p := player{t: t}
	for line := range bytes.Lines(trace) {
		p.lineNumber++
		var name string
		var arguments json.RawMessage
		expected := json.RawMessage("null") // decode leaves a target as it is for null
		p.decode(line, &name, &arguments, &expected)
		result, _ := json.Marshal(p.apply(name, arguments))
		if !bytes.Equal(result, expected) {
			t.Fatalf("line %d: %s%s gives %s, and not %s", p.lineNumber, name, arguments, result, expected)
		}
	}
}

// A player gives the inputs of one trace to a machine.
type player struct {
	t          *testing.T
	machine    *Machine
	lineNumber int
}

// decode reads a JSON array, which must have a value for each target.
func (p *player) decode(array []byte, targets ...any) {
	count := len(targets)
	if err := json.Unmarshal(array, &targets); err != nil || len(targets) != count {
		p.t.Fatalf("line %d: %s is not an array of %d values: %v", p.lineNumber, array, count, err)
	}
}

// apply returns the result of an input, in the shape that it has in a trace.
func (p *player) apply(name string, arguments []byte) any {
	m := p.machine
	var item ItemID
	var call CallID
	var connection ConnectionID
	var now Millis
	switch name {
	case "new":
		var origins []Origin
		var isBound, learns bool
		var seed uint64
		p.decode(arguments, &origins, &isBound, &learns, &seed)
		p.machine = New(origins, isBound, learns, seed)
	case "schedule":
		var class string
		var dueAt, interval Millis
		p.decode(arguments, &item, &class, &dueAt, &interval)
		m.Items.Schedule(item, classesByName[class], dueAt, interval)
	case "unschedule", "subscribe", "unsubscribe", "load", "remove":
		p.decode(arguments, &item)
		map[string]func(ItemID){
			"unschedule":  m.Items.Unschedule,
			"subscribe":   m.Items.Subscribe,
			"unsubscribe": m.Items.Unsubscribe,
			"load":        m.Items.Load,
			"remove":      m.Items.Remove,
		}[name](item)
	case "refresh":
		m.Items.Refresh()
	case "closed_all":
		m.ClosedAll()
	case "add_call":
		var isWrite bool
		var size int
		p.decode(arguments, &call, &isWrite, &size, &now)
		m.Calls.Add(call, isWrite, size, now)
	case "remove_call":
		p.decode(arguments, &call)
		m.Calls.Remove(call)
	case "add_address":
		var member, host MemberID
		p.decode(arguments, &member, &host)
		m.Members.AddAddress(member, host)
	case "learn":
		var members []MemberID
		p.decode(arguments, &members, &now)
		m.Members.Learn(members, now)
	case "opened":
		p.decode(arguments, &connection, &now)
		m.Opened(connection, now)
	case "responded":
		var r Response
		p.decode(arguments, &connection, &r.Serves, &r.IsComplete, &r.Wait, &r.HangsUp, &now)
		return m.Responded(connection, r, now)
	case "failed":
		var failure Failure
		p.decode(arguments, &connection, &failure, &now)
		v := m.Failed(connection, failure, now)
		return []any{v.TellsItems, notNil(v.WaitingCalls), v.IsFinal, v.IsClusterReplaced}
	case "step":
		p.decode(arguments, &now)
		actions, wakeAt := m.Step(now)
		encoded := []any{}
		for _, action := range actions {
			encoded = append(encoded, encodeAction(action))
		}
		return []any{encoded, wakeAt}
	default:
		p.t.Fatalf("line %d: %q is no input", p.lineNumber, name)
	}
	return nil
}

func encodeAction(action Action) []any {
	switch a := action.(type) {
	case Open:
		return []any{"open", a.Connection, a.Member}
	case Send:
		return []any{"send", a.Connection, a.Kind, notNil(a.Subscribed), notNil(a.Due), a.Call, a.HasPID, a.AsksMembers}
	case Close:
		return []any{"close", a.Connection}
	case Expire:
		return []any{"expire", a.Connection}
	}
	return nil
}

// notNil returns a slice that JSON shows as an array.
func notNil[T any](values []T) []T { return append([]T{}, values...) }
