package pgquorum

import (
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const pollChannel = "quorum_poll"

// The types here are the JSON of proto/poll.proto.
type request struct {
	Items   []item `json:"items,omitempty"`
	Seen    int64  `json:"seen,omitempty"`
	PID     uint32 `json:"pid,omitempty"`
	Bulk    bool   `json:"bulk,omitempty"`
	Members bool   `json:"members,omitempty"`
	Cluster string `json:"cluster,omitempty"`
	Txn     object `json:"txn,omitempty"`
	Once    *item  `json:"once,omitempty"`

	ChecksPrefix bool `json:"checks_prefix"`
	// for the fallback
	ClusterID string `json:"cluster_id,omitempty"`
	Learned   bool   `json:"learned,omitempty"`

	prefix    *string
	urgent    bool // it may have renewals, so it must not wait for a connection
	subscribe bool
}

type object = map[string]any

type item struct {
	ID       uint32     `json:"id,omitempty"`
	Lock     []byte     `json:"lock,omitzero"`
	Key      []byte     `json:"key,omitzero"`
	Leader   []byte     `json:"leader,omitzero"`
	Watch    *watchItem `json:"watch,omitempty"`
	Holder   []byte     `json:"holder,omitempty"`
	Address  []byte     `json:"address,omitempty"`
	Value    []byte     `json:"value,omitempty"`
	TTL      int64      `json:"ttl_ms,omitempty"`
	Capacity int        `json:"capacity,omitempty"`
	Token    int64      `json:"token,omitempty"`
	Position string     `json:"position,omitempty"`
	Admitted bool       `json:"admitted,omitempty"`
	Peek     bool       `json:"peek,omitempty"`
	Try      bool       `json:"try,omitempty"`
	Leave    bool       `json:"leave,omitempty"`
}

type watchItem struct {
	Key    []byte `json:"key"`
	Prefix bool   `json:"prefix,omitempty"`
	Since  *int64 `json:"since,omitempty"`
	Latest bool   `json:"latest,omitempty"`
}

// A response is the result of a poll, or a notification.
type response struct {
	Items      []answer        `json:"items"`
	Revision   int64           `json:"revision,string"`
	Wait       int64           `json:"wait_ms"`
	Subscribed bool            `json:"subscribed"`
	HangUp     bool            `json:"hang_up"`
	Members    []memberAddress `json:"members"`
	Cluster    string          `json:"cluster"`
	ClusterID  string          `json:"cluster_id"`
	Poll       bool            `json:"poll"`
	Fallback   bool            `json:"fallback"`
	First      bool            `json:"first"`
	Txn        struct {
		Succeeded bool `json:"succeeded"`
		Responses []struct {
			Range struct {
				KVs []wireKV `json:"kvs"`
			} `json:"response_range"`
			Delete struct {
				Deleted int64 `json:"deleted,string"`
			} `json:"response_delete_range"`
		} `json:"responses"`
	} `json:"txn"`

	from   *member
	prefix string
	sent   time.Time // before the request was sent
}

type memberAddress struct {
	Host []byte `json:"host"`
	Port uint16 `json:"port"`
}

type answer struct {
	ID       uint32      `json:"id"`
	Error    *itemError  `json:"error"`
	Token    int64       `json:"token,string"`
	TTL      int64       `json:"ttl_ms,string"`
	Admitted bool        `json:"admitted"`
	Lost     bool        `json:"lost"`
	Holder   []byte      `json:"holder"`
	Address  []byte      `json:"address"`
	From     string      `json:"from"`
	Position string      `json:"position"`
	Revision int64       `json:"revision,string"`
	Reset    bool        `json:"reset"`
	More     bool        `json:"more"`
	Events   []wireEvent `json:"events"`
}

type wireEvent struct {
	Type EventType `json:"type"`
	KV   wireKV    `json:"kv"`
}

type wireKV struct {
	Key            []byte `json:"key"`
	Value          []byte `json:"value"`
	CreateRevision int64  `json:"create_revision,string"`
	ModRevision    int64  `json:"mod_revision,string"`
	Version        int64  `json:"version,string"`
	Lease          int64  `json:"lease,string"`
}

type itemError struct {
	Code    string `json:"code"`
	Message []byte `json:"message"`
	Reason  string `json:"reason"`
}

// asServerError returns what a statement of its own would have raised.
func (e *itemError) asServerError() error {
	return &pgconn.PgError{Severity: "ERROR", Code: e.Code, Message: string(e.Message), ConstraintName: e.Reason}
}

// milliseconds rounds up.
func milliseconds(d time.Duration) int64 {
	return (min(d, forever) + time.Millisecond - 1).Milliseconds()
}
