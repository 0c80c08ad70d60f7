// Package ratelimit limits how often messages from the network can cause work in the core.
package ratelimit
