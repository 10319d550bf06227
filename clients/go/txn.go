// Transactions, and the builders of their comparisons and operations.  They travel as etcd's TxnRequest in JSON.

package pgquorum

import (
	"context"
	"encoding/json"
	"fmt"
)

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
// CAS it writes at most once.  It fails with an [*Error]; see [Error.MaybeExecuted].
func (c *Client) Txn(ctx context.Context, compare []Compare, success, failure []Op) (TxnResult, error) {
	return c.With().Txn(ctx, compare, success, failure)
}

// encodeTxn fails if an operator is unknown.
func encodeTxn(compare []Compare, success, failure []Op) (json.RawMessage, error) {
	comparisons, err := encodeComparisons(compare)
	if err != nil {
		return nil, err
	}
	return json.Marshal(jsonObject{"compare": comparisons, "success": encodeOps(success), "failure": encodeOps(failure)})
}

// encodeComparisons fails if an operator is unknown.
func encodeComparisons(comparisons []Compare) ([]jsonObject, error) {
	encoded := []jsonObject{}
	for _, comparison := range comparisons {
		result, isKnown := compareResults[comparison.operator]
		if !isKnown {
			return nil, invalidArgument(fmt.Sprintf("operator %q is not one of =, !=, < and >", comparison.operator))
		}
		encoded = append(encoded, jsonObject{
			"key":                   []byte(comparison.key),
			"result":                result,
			"target":                comparison.target,
			comparison.operandField: comparison.operand,
		})
	}
	return encoded, nil
}

func encodeOps(ops []Op) []jsonObject {
	encoded := []jsonObject{}
	for _, op := range ops {
		encoded = append(encoded, op.request)
	}
	return encoded
}

// effectOf returns the effect of the operation that is least safe to repeat.
func effectOf(ops []Op) effect {
	kind := readOnly
	for _, op := range ops {
		kind = max(kind, op.kind)
	}
	return kind
}

func decodeTxnResult(resp *response) TxnResult {
	result := TxnResult{Succeeded: resp.Txn.Succeeded, Revision: resp.Revision}
	for _, opResponse := range resp.Txn.Responses {
		opResult := OpResult{Deleted: opResponse.Delete.Deleted}
		for _, kv := range opResponse.Range.KVs {
			opResult.KVs = append(opResult.KVs, KeyValue{
				Key:            string(kv.Key),
				Value:          string(kv.Value),
				CreateRevision: kv.CreateRevision,
				ModRevision:    kv.ModRevision,
				Version:        kv.Version,
				Lease:          kv.Lease,
			})
		}
		result.Responses = append(result.Responses, opResult)
	}
	return result
}

// A Compare is a condition of Txn.  Its operator is =, !=, < or >.  The numbers of a missing key are 0.
type Compare struct {
	key          string
	operator     string
	target       string // etcd's name for the attribute that is compared
	operandField string // the field of etcd's Compare that carries the operand for this target
	operand      any
}

// compareResults has etcd's name for each operator.
var compareResults = map[string]string{"=": "EQUAL", "!=": "NOT_EQUAL", "<>": "NOT_EQUAL", "<": "LESS", ">": "GREATER"}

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
	request jsonObject // etcd's RequestOp
	kind    effect
}

// OpGet reads a key, or those with a [Prefix].
func OpGet(key string, opts ...Option) Op {
	return Op{request: jsonObject{"request_range": keyRange(key, opts)}, kind: readOnly}
}

// OpPut writes a key.
func OpPut(key, value string) Op {
	put := jsonObject{"key": []byte(key), "value": []byte(value)}
	return Op{request: jsonObject{"request_put": put}, kind: atMostOnceWrite}
}

// OpDelete deletes a key, or those with a [Prefix].
func OpDelete(key string, opts ...Option) Op {
	return Op{request: jsonObject{"request_delete_range": keyRange(key, opts)}, kind: atMostOnceWrite}
}

// keyRange returns etcd's fields for one key, or with the option Prefix for all keys that begin with it.
func keyRange(key string, opts []Option) jsonObject {
	if !applyOptions(opts).prefix {
		return jsonObject{"key": []byte(key)}
	}
	start := key
	if start == "" {
		start = "\x00" // the least key, since an empty one is not allowed
	}
	return jsonObject{"key": []byte(start), "range_end": prefixRangeEnd(key)}
}

// prefixRangeEnd returns the least key after all with this prefix.  If there is none, it returns a zero byte,
// which to etcd means a range without an end.
func prefixRangeEnd(prefix string) []byte {
	for i := len(prefix) - 1; i >= 0; i-- {
		if prefix[i] != 0xff {
			return append([]byte(prefix[:i]), prefix[i]+1)
		}
	}
	return []byte{0}
}
