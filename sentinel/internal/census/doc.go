// Package census decides whether a Sentinel that started without peers has discovered all of them. It
// compares the known peers with the lists that they returned for SENTINEL SENTINELS. [List] tracks the
// request for one such list, and [Discovery] how long elections wait for the result. [Roster] is the list that
// expected-sentinels keeps current afterwards.
package census
