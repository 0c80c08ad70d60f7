// Package pipeline queues the commands of a connection that await their replies.
package pipeline
