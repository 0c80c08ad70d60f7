// Package doctor judges a deployment: facts that were gathered from Sentinels,
// instances, the file and the caller's own host go in, findings come out, each with what
// it rests on and what to type. Pure.
//
// Rule: O-70.
package doctor
