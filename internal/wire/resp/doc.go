// Package resp implements the Redis serialization protocol: a value type, an encoder, a
// bounded reply decoder and a bounded request reader. It also splits quoted words, which
// inline requests and sentinel.conf share. It does no I/O.
//
// RESP2 encoding is done by github.com/tidwall/redcon; this package adds the RESP3 types.
// redcon's request reader is not used because it has no size limits and its protocol
// errors differ from those of Redis (see ADR 0001).
package resp
