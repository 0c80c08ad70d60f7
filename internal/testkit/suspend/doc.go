// Package suspend runs a test on the clocks of a Linux machine that has been suspended.
package suspend
