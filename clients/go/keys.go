package pgquorum

import (
	"context"
	"fmt"
)

// A KeyValue is a key as it is stored.
type KeyValue struct {
	Key, Value                                  string
	CreateRevision, ModRevision, Version, Lease int64
}

// Get returns a key, or nil if there is none.  It sees all that was committed before.
func (c *Client) Get(ctx context.Context, key string) (*KeyValue, error) {
	result, err := c.Txn(ctx, nil, []Op{OpGet(key)}, nil)
	if err != nil || len(result.Responses[0].KVs) == 0 {
		return nil, err
	}
	return &result.Responses[0].KVs[0], nil
}

// Put writes a key, and returns the revision.
func (c *Client) Put(ctx context.Context, key, value string) (int64, error) {
	result, err := c.Txn(ctx, nil, []Op{OpPut(key, value)}, nil)
	return result.Revision, err
}

// Delete returns the number of keys that it has deleted.
func (c *Client) Delete(ctx context.Context, key string, opts ...Option) (int64, error) {
	result, err := c.Txn(ctx, nil, []Op{OpDelete(key, opts...)}, nil)
	if err != nil {
		return 0, err
	}
	return result.Responses[0].Deleted, nil
}

// CAS writes a key if it has this ModRevision, and returns whether it did.  0 stands for a missing key.
func (c *Client) CAS(ctx context.Context, key string, modRevision int64, value string) (bool, error) {
	result, err := c.Txn(ctx, []Compare{IfModRevision(key, "=", modRevision)}, []Op{OpPut(key, value)}, nil)
	return result.Succeeded, err
}

// Once returns true to one caller, and false to all others until the time of [Keep] is over.
func (c *Client) Once(ctx context.Context, key string, opts ...Option) (first bool, err error) {
	keep := collect(opts).keep
	if keep <= 0 {
		return false, invalid("the time to keep a key must be positive")
	}
	once := &item{Key: []byte(key), Holder: []byte(c.uniqueName()), TTL: milliseconds(keep)}
	result, err := c.call(ctx, request{Once: once}, writesRepeatably)
	return err == nil && result.First, err
}

// A TxnResult has a response for each operation of the branch that was taken.
type TxnResult struct {
	Succeeded bool
	Revision  int64
	Responses []OpResult
}

// An OpResult has the keys of OpGet, or the number that OpDelete has deleted.
type OpResult struct {
	KVs     []KeyValue
	Deleted int64
}

// Txn runs success if all comparisons are true, and otherwise failure, at one revision.  Like Put, Delete and
// CAS it writes at most once; after an error, see [Error.MaybeExecuted].
func (c *Client) Txn(ctx context.Context, compare []Compare, success, failure []Op) (TxnResult, error) {
	conditions, kind := []object{}, reads
	for _, condition := range compare {
		relation, known := relations[condition.operator]
		if !known {
			return TxnResult{}, invalid(fmt.Sprintf("operator %q is not one of =, !=, < and >", condition.operator))
		}
		conditions = append(conditions, object{"key": []byte(condition.key), "result": relation,
			"target": condition.target, condition.field: condition.operand})
	}
	branch := func(ops []Op) []object {
		list := []object{}
		for _, op := range ops {
			list, kind = append(list, op.request), max(kind, op.kind)
		}
		return list
	}
	txn := object{"compare": conditions, "success": branch(success), "failure": branch(failure)}
	got, err := c.call(ctx, request{Txn: txn}, kind)
	if err != nil {
		return TxnResult{}, err
	}
	result := TxnResult{Succeeded: got.Txn.Succeeded, Revision: got.Revision}
	for _, r := range got.Txn.Responses {
		var kvs []KeyValue
		for _, kv := range r.Range.KVs {
			kvs = append(kvs, KeyValue{string(kv.Key), string(kv.Value), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease})
		}
		result.Responses = append(result.Responses, OpResult{kvs, r.Delete.Deleted})
	}
	return result, nil
}

// A Compare is a condition of Txn.  Its operator is =, !=, < or >.  The numbers of a missing key are 0.
type Compare struct {
	key, operator, target, field string
	operand                      any
}

var relations = map[string]string{"=": "EQUAL", "!=": "NOT_EQUAL", "<>": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}

// IfValue compares the value.  It is false for a missing key.
func IfValue(key, operator, value string) Compare {
	return Compare{key, operator, "VALUE", "value", []byte(value)}
}

// IfVersion compares the number of writes since the key was created.
func IfVersion(key, operator string, version int64) Compare {
	return Compare{key, operator, "VERSION", "version", version}
}

// IfCreateRevision compares the revision that created the key.
func IfCreateRevision(key, operator string, revision int64) Compare {
	return Compare{key, operator, "CREATE", "create_revision", revision}
}

// IfModRevision compares the revision of the last write.
func IfModRevision(key, operator string, revision int64) Compare {
	return Compare{key, operator, "MOD", "mod_revision", revision}
}

// IfExists is true if the key exists.
func IfExists(key string) Compare { return IfCreateRevision(key, ">", 0) }

// IfAbsent is true unless the key exists.
func IfAbsent(key string) Compare { return IfCreateRevision(key, "=", 0) }

// An Op is an operation of Txn.
type Op struct {
	request object
	kind    effect
}

// OpGet reads a key, or those with a [Prefix].
func OpGet(key string, opts ...Option) Op {
	return Op{object{"request_range": keyRange(key, opts)}, reads}
}

// OpPut writes a key.
func OpPut(key, value string) Op {
	return Op{object{"request_put": object{"key": []byte(key), "value": []byte(value)}}, writes}
}

// OpDelete deletes a key, or those with a [Prefix].
func OpDelete(key string, opts ...Option) Op {
	return Op{object{"request_delete_range": keyRange(key, opts)}, writes}
}

func keyRange(key string, opts []Option) object {
	if !collect(opts).prefix {
		return object{"key": []byte(key)}
	}
	for i := len(key) - 1; i >= 0; i-- {
		if key[i] != 0xff {
			return object{"key": []byte(key), "range_end": append([]byte(key[:i]), key[i]+1)}
		}
	}
	// A zero byte is the first key, and as the end it means that there is none.
	return object{"key": []byte(max(key, "\x00")), "range_end": []byte{0}}
}
