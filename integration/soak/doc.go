// Package soak runs three Sentinels of ours, built with the race detector, over
// a master and two replicas for as long as asked, while clients load them all:
// processes are killed, stopped, frozen and restarted at random, and failovers
// ordered by hand. In the end, and whenever all has settled in between, nothing
// may have grown, every failover must have come to an end that the Sentinels
// told of, and all must agree.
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
