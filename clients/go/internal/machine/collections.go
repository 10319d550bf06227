// What the machine needs beyond Go's maps and slices.  A map has no order, and the machine's choices must have one.

package machine

import (
	"cmp"
	"container/list"
	"slices"
)

// A queue is a set that keeps its order.  Each change takes constant time.  Its zero value is empty.
type queue[T comparable] struct {
	order    list.List
	elements map[T]*list.Element
}

func (q *queue[T]) len() int { return len(q.elements) }

// add appends a value.  One that is there already keeps its place.
func (q *queue[T]) add(value T) {
	if q.elements == nil {
		q.elements = map[T]*list.Element{}
	}
	if q.elements[value] == nil {
		q.elements[value] = q.order.PushBack(value)
	}
}

// remove removes a value, if it is there.
func (q *queue[T]) remove(value T) {
	if element := q.elements[value]; element != nil {
		q.order.Remove(element)
		delete(q.elements, value)
	}
}

func (q *queue[T]) moveToEnd(value T) { q.order.MoveToBack(q.elements[value]) }

// first returns up to count values from the front.
func (q *queue[T]) first(count int) []T {
	var values []T
	for element := q.order.Front(); element != nil && len(values) < count; element = element.Next() {
		values = append(values, element.Value.(T))
	}
	return values
}

// filter returns a new slice with the values that pass a test.
func filter[T any](values []T, passes func(T) bool) []T {
	var passed []T
	for _, value := range values {
		if passes(value) {
			passed = append(passed, value)
		}
	}
	return passed
}

// minBy returns the first value with the least key, or nil if there is none.
func minBy[T any](values []*T, key func(*T) Millis) *T {
	if len(values) == 0 {
		return nil
	}
	return slices.MinFunc(values, func(a, b *T) int { return cmp.Compare(key(a), key(b)) })
}

// rankOf returns a key for minBy by which false comes before true.  Earlier flags weigh more.
func rankOf(flags ...bool) Millis {
	var rank Millis
	for _, flag := range flags {
		rank *= 2
		if flag {
			rank++
		}
	}
	return rank
}

// assert panics if the library has broken a rule of the machine.
func assert(holds bool, invariant string) {
	if !holds {
		panic("pgquorum: assertion failed: " + invariant)
	}
}
