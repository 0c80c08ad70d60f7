// Package soak runs three gosentinels, built with the race detector, over a master and two replicas
// under client load, for a configurable time. It kills, stops, freezes and restarts processes at
// random, and requests manual failovers. At the end, and whenever the group has settled, no resource
// may have grown, every failover must have a reported outcome, and all Sentinels must agree.
//
// A second test does the same to three proxies before them, for half of that time.
// Their clients write tokens into one journal, whose answers tell which server has
// executed them and when: it is compared with what the servers hold, and with when
// each of them was promoted.
//
// `make soak MINUTES=30` runs both with a new seed, and SEED=42 repeats a run.
//
// Through the proxies, no write may run twice or be acknowledged without running. A leak is growth of the live
// heap, as GODEBUG=gctrace=1 logs it, by more than a quarter plus 4 MB.
package soak
