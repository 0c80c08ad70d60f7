// Package resptable encodes the rows of replies such as SENTINEL MASTERS and SENTINEL REPLICAS
// directly in RESP.
//
// Building a resp.Value for each field would cost thousands of allocations in a large listing. A
// Table needs at most three, and its buffer has no pointers for the garbage collector to scan.
package resptable
