"""The constants of the state machine.  Times and durations are whole milliseconds, and divisions round down."""

NEVER = 2**52
LONG_AGO = -(2**52)

# A lease, in renewal intervals after its last successful renewal was sent
INTERVALS_PER_TTL = 5
INTERVALS_TO_DEADLINE = 4

# Items of one request
QUOTA_HOLDING = 2000
QUOTA_LEAVING = 200
QUOTA_WAITING = 2000
QUOTA_NEW = 200
MAX_SUBSCRIBED_IN_EVERY_POLL = 100  # if there are more, they are sent only when a refresh is due
MAX_SUBSCRIBED_PER_POLL = 10_000
MAX_ITEMS_PER_LOAD = 100

# Delays of requests
MAX_REFRESH_DELAY = 250  # after a poll that was no refresh
MIN_RETRY_DELAY = 100  # after a response that did not serve
REFUSAL_DELAY = 500  # after all members have refused

# The search for another member, when a renewal is overdue
SEARCH_DURATION = 4500  # before the deadline, unless the TTL is short or long
SEARCH_STEPS = 6  # a step of the search is this fraction of the time to the deadline
MIN_SEARCH_STEP = 100
MAX_SEARCH_STEP = 1000
RENEWALS_PER_LOGIN = 4  # a login has at least so many round trips

# Timeouts of one attempt, after which it is late
FIRST_TIMEOUT = 750  # until a member has served the client for the first time
LOGIN_TIMEOUT = 5000
POOL_TIMEOUT = 500
RESPONSE_TIMEOUT = 2000
WRITE_TIMEOUT = 5000
MAX_TIMEOUT = 15_000
MAX_CALL_TIMEOUT = 80_000
MAX_LOAD_TIMEOUT = 320_000
CROWD_FACTOR = 2  # the timeout of a login is for one in a crowd; another is late so much sooner
TIMEOUTS_TO_EXPIRY = 2  # for an attempt that is given up although no other is served
ITEMS_PER_MILLISECOND = 2
BYTES_PER_MILLISECOND = 32
TICK = 100  # between steps while an attempt is under way

# Connections
MIN_CALL_LIMIT = 2
MAX_CALL_LIMIT = 16
BACKLOG_DELAY = 10  # a call that has waited so long while others were served is in a backlog
BURST_DURATION = 200  # a backlog that ends sooner is not worth more connections
EXTRA_LOGIN_DELAY = 50  # a request waits so long for a busy connection before another is worth it
IDLE_TIMEOUT = 10_000
EXTRA_IDLE_TIMEOUT = 3000
BACKOFF_PER_FAILURE = 100
MAX_BACKOFF = 1000

# Members
AVOID_DURATION = 30_000  # for which the others are preferred to one that has failed
LEARN_INTERVAL = 30_000
RETURN_DELAY = 2000  # between probes of a pool that has failed
