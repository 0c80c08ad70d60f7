// Package cluster tests real Redis Clusters whose hosts die, hang and return, with and without
// gosentinel. Clients write to every node throughout, and the tests then look for each acknowledged
// write.
package cluster
