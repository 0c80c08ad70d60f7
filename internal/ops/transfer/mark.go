package transfer

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/replication"
)

// An import spans several commands, which may run on different hosts. Its state is therefore on the
// servers, in the key pattern of a disabled ACL user. Like the settings that the import changes, that
// is not replicated, is hidden from applications, and ends with a restart.
//
// Rule: M-44.

const (
	markUser    = "gosentinel-import"
	markVersion = 2 // version 1 has masterauth in clear text
)

// setting is a directive and its value.
type setting [2]string

// mark is the state of an import on one server.
type mark struct {
	Version int `json:"version"`
	// Own are this server's settings before the import.
	Own []setting `json:"own,omitempty"`
	// Password is the encrypted masterauth of Own.
	Password []byte `json:"password,omitempty"`
	// Rejected is the server's count of rejected commands before the import.
	Rejected int64 `json:"rejected,omitempty"`
	// Failed are its failed module commands before the import.
	Failed replication.ModuleFailures `json:"failed,omitempty"`
	Origin origin                     `json:"origin,omitzero"`
	// Source are the source's settings before it was made to refuse writes.
	Source []setting `json:"source,omitempty"`
	// Complete says that every server has the source's last write, under the replication ID ReplID.
	Complete bool   `json:"complete,omitempty"`
	ReplID   string `json:"repl_id,omitempty"`
	// MaintenanceEnd is that of the operator's own maintenance mode before the import.
	MaintenanceEnd time.Time `json:"maintenance_end,omitzero"`
}

// marks are those of the servers that have one.
type marks map[*server]mark

// shared returns the part that is the same on all servers.
func (all marks) shared() (m mark) {
	for _, each := range all {
		m.Complete = m.Complete || each.Complete
		m.ReplID = cmp.Or(m.ReplID, each.ReplID)
		if each.Origin.ReplID != "" || m.Origin == (origin{}) {
			m.Origin = each.Origin
		}
		if !each.MaintenanceEnd.IsZero() {
			m.MaintenanceEnd = each.MaintenanceEnd
		}
		if each.Source != nil {
			m.Source = each.Source
		}
	}
	return m
}

func (g *Group) readMarks(ctx context.Context) (marks, error) {
	all := marks{}
	for _, s := range g.servers {
		user, err := s.ask(ctx, "ACL", "GETUSER", markUser)
		if err != nil {
			return nil, err
		}
		if user == nil {
			continue
		}
		// Redis 6.2 replies with a list of patterns.
		text, err := base64.RawURLEncoding.DecodeString(strings.Trim(fmt.Sprint(valueOf(user, "keys")), "~[]"))
		var m mark
		err = errors.Join(err, json.Unmarshal(text, &m))
		if err != nil || m.Version < 1 || m.Version > markVersion {
			return nil, fmt.Errorf("%s has an ACL user %s that this release cannot read", s.address, markUser)
		}
		all[s] = m
	}
	for s := range all {
		err := g.unseal(ctx, s, all)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// writeMarks gives every server the shared part, and keeps its own.
func (g *Group) writeMarks(ctx context.Context, all marks, shared mark) error {
	for _, s := range g.servers {
		own, isMarked := all[s]
		if !isMarked {
			counts, err := s.failures(ctx)
			if err != nil {
				return fmt.Errorf("cannot read the error counts of %s: %w", s.address, err)
			}
			own.Rejected, own.Failed = counts.rejected, counts.failed
		}
		shared.Version, shared.Own, shared.Rejected, shared.Failed = markVersion, own.Own, own.Rejected, own.Failed
		all[s] = shared
		text, err := json.Marshal(s.seal(shared))
		if err == nil {
			err = s.do(ctx, "ACL", "SETUSER", markUser, "reset", "~"+base64.RawURLEncoding.EncodeToString(text))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// configure applies settings together, because a certificate and its key cannot be changed one by one.
// Redis 6.2 accepts only one per command.
func (s *server) configure(ctx context.Context, settings []setting) error {
	perCommand := len(settings)
	if replication.VersionOf(s.info).Major < 7 {
		perCommand = 1
	}
	for batch := range slices.Chunk(settings, max(perCommand, 1)) {
		command := []string{"CONFIG", "SET"}
		for _, each := range batch {
			command = append(command, each[:]...)
		}
		err := s.do(ctx, command...)
		if err != nil {
			return err
		}
	}
	return nil
}

// present returns the values that settings would replace.
func (s *server) present(ctx context.Context, settings []setting) (values []setting, err error) {
	for _, each := range settings {
		answer, err := s.ask(ctx, "CONFIG", "GET", each[0])
		if err != nil {
			return nil, err
		}
		value, _ := valueOf(answer, each[0]).(string)
		values = append(values, setting{each[0], value})
	}
	return values, nil
}
