// Package deadlines orders the nodes of the core by the time at which each must act next.
package deadlines
