// The calls for single keys.  All but Once are short forms of Txn, which is in txn.go.

package pgquorum

import "context"

// A KeyValue is a key as it is stored.
type KeyValue struct {
	Key, Value                                  string
	CreateRevision, ModRevision, Version, Lease int64
}

// Get returns a key, or nil if there is none.  It sees all that was committed before.  It fails with an [*Error].
func (c *Client) Get(ctx context.Context, key string) (*KeyValue, error) {
	result, err := c.Txn(ctx, nil, []Op{OpGet(key)}, nil)
	if err != nil {
		return nil, err
	}
	found := result.Responses[0].KVs
	if len(found) == 0 {
		return nil, nil
	}
	return &found[0], nil
}

// Put writes a key, and returns the revision.  It fails as [Client.Txn] does.
func (c *Client) Put(ctx context.Context, key, value string) (int64, error) {
	return c.With().Put(ctx, key, value)
}

// Delete returns the number of keys that it has deleted.  It fails as [Client.Txn] does.
func (c *Client) Delete(ctx context.Context, key string, opts ...Option) (int64, error) {
	return c.With().Delete(ctx, key, opts...)
}

// CAS writes a key if it has this ModRevision, and returns whether it did.  0 stands for a missing key.
// It fails as [Client.Txn] does.
func (c *Client) CAS(ctx context.Context, key string, modRevision int64, value string) (bool, error) {
	return c.With().CAS(ctx, key, modRevision, value)
}

// foreverMillis is the longest TTL.  The server takes it to mean that the key of Once does not expire.
const foreverMillis = 9_000_000_000_000

// Once returns true to one caller, and false to all others: for ever, or until the time of [Keep] is over.  After
// an [*Error] with MaybeExecuted, perhaps nobody gets true.
func (c *Client) Once(ctx context.Context, key string, opts ...Option) (first bool, err error) {
	keep := applyOptions(opts).keep
	if keep <= 0 {
		return false, invalidArgument("the time to keep a key must be positive")
	}
	// By the unique holder, the server recognizes a repetition of this call, and gives it the same result.
	once := &itemRequest{Key: []byte(key), Holder: []byte(c.uniqueName()), TTL: milliseconds(keep)}
	if keep >= forever {
		once.TTL = foreverMillis
	}
	resp, err := c.call(ctx, request{Once: once}, idempotentWrite)
	if err != nil {
		return false, err
	}
	return resp.First, nil
}
