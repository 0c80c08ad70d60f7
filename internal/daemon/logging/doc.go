// Package logging writes the Sentinel's log in the Redis format, logfmt or JSON, to
// standard output or a file, and optionally to syslog.
//
// The rest of the program logs through the slog.Logger of a [Sink]. The Sink queues lines
// and writes them in the background, because a stalled disk or a full pipe must not delay
// a failover. When the queue is full it drops lines and logs how many. It reopens the log
// file for each batch, so rotation needs no signal. Control characters are escaped, since
// clients and peers choose parts of some messages.
package logging
