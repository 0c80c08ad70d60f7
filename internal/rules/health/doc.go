// Package health judges from successive INFO replies whether a server is keeping up: whether it
// lags, how far it has loaded, and why it keeps taking full syncs. The package is pure.
package health
