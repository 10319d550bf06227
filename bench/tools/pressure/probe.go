package main

import (
	"context"
	"log"
	"slices"
	"sync"
	"time"
)

const (
	warmUpTime = 250 * time.Millisecond
	restTime   = 2 * time.Second

	// Calls are normal if none fails or takes more than so many times the p99 at rest, for this long.
	slowdown   = 5
	normalTime = 500 * time.Millisecond
)

// A probe makes calls at a steady rate, and keeps how long each took from the moment at which it was due.
type probe struct {
	mutex   sync.Mutex
	samples []sample // in the order in which they were due
	stop    func()   // returns when all calls have ended
}

type sample struct {
	due       time.Time
	took      time.Duration // 0 until the call has ended
	hasFailed bool
}

func startProbe(rate float64, call func(ctx context.Context, number int) error) *probe {
	running, stop := context.WithCancel(background)
	var calls sync.WaitGroup
	p := &probe{stop: func() { stop(); calls.Wait() }}
	calls.Go(func() {
		steadily(running, rate, func(number int, due time.Time) {
			p.note(number, sample{due: due})
			ctx, cancel := context.WithDeadline(background, due.Add(*timeout))
			defer cancel()
			err := call(ctx, number)
			failures.note(err)
			took := time.Since(due)
			if err != nil {
				took = max(took, *timeout) // a quick refusal must not look good
			}
			p.note(number, sample{due, took, err != nil})
		})
	})
	return p
}

func (p *probe) note(number int, s sample) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for len(p.samples) <= number {
		p.samples = append(p.samples, sample{})
	}
	p.samples[number] = s
}

// A period includes its beginning, and not its end.
type period struct{ from, to time.Time }

func since(from time.Time) period { return period{from, time.Now()} }

// rest lets probes that have just started see the member without a load.
func rest() period {
	time.Sleep(warmUpTime)
	from := time.Now()
	time.Sleep(restTime)
	return since(from)
}

func (p *probe) during(when period) []sample {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	return slices.DeleteFunc(slices.Clone(p.samples), func(s sample) bool {
		return s.due.Before(when.from) || !s.due.Before(when.to)
	})
}

// soFar is the time that the call took, or has taken until now.
func (s sample) soFar() time.Duration {
	if s.took == 0 {
		return time.Since(s.due)
	}
	return s.took
}

func (p *probe) percentile(percent int, when period) time.Duration {
	var times []time.Duration
	for _, s := range p.during(when) {
		times = append(times, s.soFar())
	}
	if len(times) == 0 {
		log.Fatal("no call was due")
	}
	slices.Sort(times)
	return times[(len(times)-1)*percent/100]
}

// longest returns the longest time of each of so many kinds of calls, which take turns.
func (p *probe) longest(kinds int) []time.Duration {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	times := make([]time.Duration, kinds)
	for number, s := range p.samples {
		times[number%kinds] = max(times[number%kinds], s.took.Round(time.Millisecond))
	}
	return times
}

func (p *probe) failed() (count int) {
	for _, s := range p.during(since(time.Time{})) {
		if s.hasFailed {
			count++
		}
	}
	return count
}

// awaitNormal returns how long after a load the calls became normal again; at most the limit.
func (p *probe) awaitNormal(p99AtRest time.Duration, loadEnded time.Time) time.Duration {
	for time.Since(loadEnded) < *limit {
		time.Sleep(normalTime / 10)
		lastBad := loadEnded
		for _, s := range p.during(since(loadEnded)) {
			if s.hasFailed || s.soFar() > slowdown*p99AtRest {
				lastBad = s.due
			} else if s.took == 0 {
				break
			} else if s.due.Sub(lastBad) >= normalTime {
				return lastBad.Sub(loadEnded)
			}
		}
	}
	return *limit
}

func milliseconds(length time.Duration) float64 { return 1000 * length.Seconds() }
