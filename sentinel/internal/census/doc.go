// Package census decides whether a Sentinel that started without peers has discovered all of them. It
// compares the known peers with the lists that they returned for SENTINEL SENTINELS.
package census
