package conf

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"gosentinel/internal/rules/external"
	"gosentinel/internal/wire/syntax"
)

const (
	ownExternalPort     = "external-port"
	ownExternalAddress  = "external-address"
	ownExternalReplicas = "external-replica-address"
	ownTranslatedUser   = "translate-for-user"
)

func setExternalPort(s *State, value string) string {
	port, err := syntax.Int(value, 0, 65535)
	if err != nil {
		return "external-port must be a number from 1 to 65535, or 0 for none"
	}
	s.ExternalPort = int(port)
	return ""
}

func setTranslatedUser(s *State, value string) string {
	s.TranslatedUser = value
	return ""
}

func setExternalAddress(s *State, values []string) string {
	if len(values) != 2 {
		return "expected external-address <internal address> <external address>"
	}
	if s.ExternalAddresses == nil {
		s.ExternalAddresses = map[string]string{}
	}
	err := external.Map(s.ExternalAddresses).Add(values[0], values[1])
	if err != nil {
		return err.Error()
	}
	return ""
}

func setExternalReplicas(s *State, value string) string {
	if s.ExternalAddresses == nil {
		s.ExternalAddresses = map[string]string{}
	}
	err := external.Map(s.ExternalAddresses).SetReplicas(value)
	if err != nil {
		return ownExternalReplicas + ": " + err.Error()
	}
	return ""
}

func externalReplicaLines(s *State) []string {
	return wordIfSet(s.ExternalAddresses[external.AllReplicas])
}

func externalAddressLines(s *State) (lines []string) {
	for _, internal := range slices.Sorted(maps.Keys(s.ExternalAddresses)) {
		if internal != external.AllReplicas {
			lines = append(lines, internal+" "+s.ExternalAddresses[internal])
		}
	}
	return lines
}

// checkExternal rejects settings of the external port that could not take effect. It runs after
// all lines have been read, because their order is free.
//
// Rule: K-2.29.
func (l *loader) checkExternal() error {
	s := &l.cfg.State
	if s.ExternalPort == 0 && len(s.ExternalAddresses) == 0 && s.TranslatedUser == "" {
		return nil
	}
	l.cfg.apply(l.vals)
	switch {
	case s.TranslatedUser != "" && len(s.ExternalAddresses) == 0:
		return l.rejectOwn(ownTranslatedUser, ownTranslatedUser+" needs external-address lines, or its clients would find no master")
	case s.TranslatedUser == cmp.Or(s.SentinelUser, "default"):
		return l.rejectOwn(ownTranslatedUser, "the Sentinels log in to each other as '"+s.TranslatedUser+"' and need the real addresses; give them another sentinel-user")
	case s.ExternalPort == 0:
		name := ownExternalAddress
		if len(externalAddressLines(s)) == 0 {
			name = ownExternalReplicas
		}
		return l.rejectOwn(name, name+" has no effect without external-port; add '"+ownPrefix+" external-port <port>'")
	case s.ExternalPort == s.Port || s.ExternalPort == s.TLSPort:
		return l.rejectOwn(ownExternalPort, "external-port "+strconv.Itoa(s.ExternalPort)+" must differ from port and tls-port")
	case len(l.cfg.Settings.Bind) == 0:
		return l.rejectOwn(ownExternalPort, "external-port listens on the addresses of bind, which is empty")
	}
	return nil
}

// rejectOwn reports an error at the last line of a setting.
func (l *loader) rejectOwn(name, message string) error {
	var last place
	for _, p := range l.ownLines {
		words := ownWords(p.text())
		if len(words) > 0 && words[0] == name {
			last = p
		}
	}
	l.begin(last)
	return l.reject(last, message)
}
