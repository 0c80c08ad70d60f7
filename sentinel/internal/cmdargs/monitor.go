package cmdargs

import (
	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/refusal"
)

// Error replies of SENTINEL MONITOR (K-2.8).
const (
	InvalidQuorum  = "ERR Invalid quorum"
	QuorumTooLow   = "ERR Quorum must be 1 or greater."
	PortNotNumber  = "ERR Invalid port"
	PortOutOfRange = "ERR Invalid port number."
	InvalidAddress = "ERR Invalid IP address or hostname specified"
	InvalidName    = "ERR Invalid master name."
	DuplicateName  = "ERR Duplicate master name."
)

// ParseMonitor parses the numbers of SENTINEL MONITOR. CheckMonitor checks the range of the port,
// because an invalid address is reported first.
//
// Rule: K-2.8.
func ParseMonitor(portArg, quorumArg []byte) (port int64, quorum int, rejected refusal.Reason) {
	size, sizeOK := resp.ParseInt(quorumArg)
	port, portOK := resp.ParseInt(portArg)
	switch {
	case !sizeOK || size > conf.MaxNumber:
		return 0, 0, refusal.Quoted(InvalidQuorum)
	case !portOK:
		return 0, 0, refusal.Quoted(PortNotNumber)
	case size < 1:
		return 0, 0, refusal.Quoted(QuorumTooLow)
	}
	return port, int(size), nil
}

// CheckMonitor returns why the name or the address of SENTINEL MONITOR is rejected, or nil.
//
// Rule: K-2.8.
func CheckMonitor(name string, isHostValid bool, port int64) refusal.Reason {
	switch {
	case !isHostValid:
		return refusal.Quoted(InvalidAddress)
	case port < 0 || port > 65535:
		return refusal.Quoted(PortOutOfRange)
	case !conf.ValidMasterName(name) || !conf.FitsHello(name):
		return refusal.Quoted(InvalidName)
	}
	return nil
}
