// Package safefile writes configuration files so that they survive a crash, and opens
// files without trusting what other users may have put in their place.
//
// A [Writer] normally writes a temporary file, syncs it and renames it over the target.
// If the target cannot be replaced, as with a bind mount, it first stores a checksummed
// recovery copy next to the target and then overwrites it in place. [Recover] restores
// from that copy at startup. In a read-only directory no copy can be stored, so a crash
// during the write can damage the file. [Writer.Reserve] keeps space for saves on a full disk.
//
// [Open] guards against links, pipes and other users' files in sticky, world-writable
// directories. The log, PID, state and history files are opened through it.
package safefile
