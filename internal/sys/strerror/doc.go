// Package strerror formats system errors as strerror(3) does. Redis Sentinel's log
// lines contain that text, whereas Go's errors are lower case and include the
// operation and the path.
package strerror
