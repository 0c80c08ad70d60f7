// Package rollout is `gosentinel apply`. Run, on the operator's machine, executes a list of phases over
// the Host interface. SSH implements it by sending requests to Serve, the agent, which runs as root
// on each host. Packages hostplan and revision make the decisions.
package rollout
