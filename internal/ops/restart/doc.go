// Package restart waits until a replica can be restarted safely, for `wait`. Package drain makes the decision.
package restart
