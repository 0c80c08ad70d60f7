// Package datafile reads the framing of a server's append-only files and snapshots. It skips keys
// and values, so its memory use does not depend on the data.
package datafile
