// Package rollout is `gosentinel apply`. Run, on the administrator's machine, sends one request per
// ssh command to Serve, which runs as root on a host. Package hostplan makes the decisions.
package rollout
