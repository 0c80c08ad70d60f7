// Package health judges from successive INFO replies whether a server is keeping up: whether it
// lags, how far it has loaded, why it keeps taking full syncs, and when a master that is shutting
// down counts as down. The package is pure.
package health
