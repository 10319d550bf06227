// The constants of the state machine.

package machine

// Millis is a time or a duration in whole milliseconds.  Divisions round down.
type Millis int64

// The times of what is not planned, and of what has not happened
const (
	Never   Millis = 1 << 52
	longAgo Millis = -(1 << 52)
)

// A lease, in renewal intervals after its last successful renewal was sent
const (
	IntervalsPerTTL     = 5
	IntervalsToDeadline = 4
)

// Items of one request
const (
	quotaHolding             = 2000
	quotaLeaving             = 200
	quotaWaiting             = 2000
	quotaNew                 = 200
	maxSubscribedInEveryPoll = 100 // if there are more, they are sent only when a refresh is due
	maxSubscribedPerPoll     = 10_000
	maxItemsPerLoad          = 100
)

// Delays of requests
const (
	maxRefreshDelay = 250 // after a poll that was no refresh
	minRetryDelay   = 100 // after a response that did not serve
	refusalDelay    = 500 // after all members have refused
)

// The search for another member, when a renewal is overdue
const (
	searchDuration = 4500 // before the deadline, unless the TTL is short or long
	searchSteps    = 6    // a step of the search is this fraction of the time to the deadline
	minSearchStep  = 100
	maxSearchStep  = 1000

	renewalsPerLogin = 4 // a login has at least so many round trips
)

// Timeouts of one attempt, after which it is late
const (
	firstTimeout        = 750 // until a member has served the client for the first time
	loginTimeout        = 5000
	poolTimeout         = 500
	responseTimeout     = 2000
	writeTimeout        = 5000
	maxTimeout          = 15_000
	maxCallTimeout      = 80_000
	maxLoadTimeout      = 320_000
	crowdFactor         = 2 // the timeout of a login is for one in a crowd; another is late so much sooner
	timeoutsToExpiry    = 2 // for an attempt that is given up although no other is served
	itemsPerMillisecond = 2
	bytesPerMillisecond = 32
	tick                = 100 // between steps while an attempt is under way
)

// Connections
const (
	minCallLimit      = 2
	maxCallLimit      = 16
	backlogDelay      = 10  // a call that has waited so long while others were served is in a backlog
	burstDuration     = 200 // a backlog that ends sooner is not worth more connections
	extraLoginDelay   = 50  // a request waits so long for a busy connection before another is worth it
	idleTimeout       = 10_000
	extraIdleTimeout  = 3000
	backoffPerFailure = 100
	maxBackoff        = 1000
)

// Members
const (
	avoidDuration = 30_000 // for which the others are preferred to one that has failed
	learnInterval = 30_000
	returnDelay   = 2000 // between probes of a pool that has failed
)
