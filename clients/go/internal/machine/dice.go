// Random choices that are the same in each language, so that traces can be replayed.

package machine

const (
	modulus    = 1<<31 - 1
	multiplier = 48271
)

// dice is a multiplicative congruential generator.
type dice struct{ state uint64 }

func newDice(seed uint64) *dice { return &dice{state: seed%(modulus-1) + 1} }

// below returns a number from zero to one less than the bound.
func (d *dice) below(bound int) int {
	d.state = d.state * multiplier % modulus
	return int(d.state) % bound
}
