package hello

import (
	"bytes"
	"errors"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/quorum"
)

// MaxBytes limits a hello. It is far more than two hosts, a master name and a run ID of the
// greatest lengths need.
const MaxBytes = 2048

const plainFields = 8

// Message is a plain hello, with its fields in wire order.
//
// Rule: B-401.
type Message struct {
	IP          string // the sender's IP or host name
	Port        int
	RunID       string
	Epoch       quorum.Epoch // the sender's current epoch
	Master      string
	MasterIP    string // an IP or a host name
	MasterPort  int
	ConfigEpoch quorum.Epoch
}

// Config is the part of a hello that names the master.
type Config struct {
	Host  string
	Port  int
	Epoch quorum.Epoch
}

// Config returns the configuration that m announces.
func (m *Message) Config() Config { return Config{m.MasterIP, m.MasterPort, m.ConfigEpoch} }

// String returns the payload to publish.
func (m *Message) String() string {
	b := make([]byte, 0, 192)
	b = append(append(b, m.IP...), ',')
	b = append(strconv.AppendInt(b, int64(m.Port), 10), ',')
	b = append(append(b, m.RunID...), ',')
	b = append(strconv.AppendUint(b, uint64(m.Epoch), 10), ',')
	b = append(append(b, m.Master...), ',')
	b = append(append(b, m.MasterIP...), ',')
	b = append(strconv.AppendInt(b, int64(m.MasterPort), 10), ',')
	return string(strconv.AppendUint(b, uint64(m.ConfigEpoch), 10))
}

// Parse validates a plain hello. An error's text is a clause for the log. With an error, the message
// still has the unvalidated run ID and master name, if there were eight fields, to identify the sender.
//
// Rule: B-422.
func Parse(payload string) (m Message, err error) {
	if len(payload) > MaxBytes {
		return m, errors.New("it is too long")
	}
	var fields [plainFields]string
	rest := payload
	for i := range fields {
		var hasMore bool
		fields[i], rest, hasMore = strings.Cut(rest, ",")
		if hasMore != (i < plainFields-1) {
			return m, errors.New("it does not have 8 fields")
		}
	}
	m.IP, m.RunID, m.Master, m.MasterIP = fields[0], fields[2], fields[4], fields[5]
	if m.IP == "" || m.MasterIP == "" {
		return m, errors.New("an address is empty")
	}
	var ok bool
	if m.Port, ok = ParsePort(fields[1]); !ok {
		return m, portError("its port", fields[1])
	}
	if m.MasterPort, ok = ParsePort(fields[6]); !ok {
		return m, portError("the master's port", fields[6])
	}
	if !conf.ValidRunID(m.RunID) {
		return m, errors.New("its run ID is invalid")
	}
	if m.Epoch, ok = ParseEpoch(fields[3]); !ok {
		return m, errors.New("its current epoch is invalid")
	}
	if m.ConfigEpoch, ok = ParseEpoch(fields[7]); !ok {
		return m, errors.New("its config epoch is invalid")
	}
	return m, nil
}

// portError quotes only the value 0, which points to a configuration mistake. Other values are untrusted text.
func portError(subject, value string) error {
	if value == "0" {
		return errors.New(subject + " is 0")
	}
	return errors.New(subject + " is invalid")
}

// ParsePort accepts an unsigned decimal from 1 to 65535.
func ParsePort(s string) (int, bool) {
	n, err := strconv.ParseUint(s, 10, 64)
	return int(n), err == nil && n >= 1 && n <= 65535
}

// ParseEpoch accepts an unsigned decimal of up to 64 bits.
func ParseEpoch(s string) (quorum.Epoch, bool) {
	n, err := strconv.ParseUint(s, 10, 64)
	return quorum.Epoch(n), err == nil
}

// Names returns the sender's run ID and the master's name, or nil if the payload has too few fields.
// It neither validates nor allocates, because it runs for every hello and nearly all are repetitions.
func Names(payload []byte) (runID, master []byte) {
	rest := payload
	for field := range 5 {
		end := bytes.IndexByte(rest, ',')
		if end < 0 {
			return nil, nil
		}
		switch field {
		case 2:
			runID = rest[:end]
		case 4:
			master = rest[:end]
		}
		rest = rest[end+1:]
	}
	return runID, master
}

// Address returns the address that a payload claims for its sender. Like Names, it neither validates nor allocates.
func Address(payload []byte) (ip, port []byte) {
	ip, rest, _ := bytes.Cut(payload, []byte{','})
	port, _, _ = bytes.Cut(rest, []byte{','})
	return ip, port
}

// Sender returns the abbreviated run ID and the address that a payload claims. The text is untrusted.
func Sender(payload []byte) string {
	runID, _ := Names(payload)
	ip, port := Address(payload)
	return string(runID[:min(len(runID), 8)]) + " " + string(ip) + ":" + string(port)
}
