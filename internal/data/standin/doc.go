// Package standin plays a master for one local server, to give it a snapshot or a replication backlog.
package standin
