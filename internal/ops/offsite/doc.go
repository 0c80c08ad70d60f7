// Package offsite copies a host's daily backups to the destination in backup.env, and records how far that copy reaches.
package offsite
