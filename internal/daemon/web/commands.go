package web

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"net"
	"net/http"
	"slices"
	"strconv"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/diagnosis"
	"gosentinel/internal/wire/escape"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/status"
)

// Marshal encodes a response. Each object whose texts suggest commands lists them under the key "commands".
//
// Rule: O-53a.
func Marshal(v any) ([]byte, error) {
	data, err := escape.Marshal(v)
	if err != nil || !bytes.Contains(data, []byte("`")) {
		return data, err
	}
	var out bytes.Buffer
	a := annotator{jsontext.NewDecoder(bytes.NewReader(data)), jsontext.NewEncoder(&out, jsontext.EscapeForHTML(true))}
	_, err = a.value(nil)
	return bytes.TrimSpace(out.Bytes()), err
}

// annotator copies a JSON document in its order, and adds the commands to its objects.
type annotator struct {
	in  *jsontext.Decoder
	out *jsontext.Encoder
}

// token copies one token, and returns its text if it is a string.
func (a annotator) token() (text string, err error) {
	token, err := a.in.ReadToken()
	if err != nil {
		return "", err
	}
	if token.Kind() == '"' {
		text = token.String()
	}
	return text, a.out.WriteToken(token)
}

// value is token for a whole value. names are those of the masters of the objects that contain it.
func (a annotator) value(names []string) (text string, err error) {
	kind := a.in.PeekKind()
	text, err = a.token()
	if err != nil || kind != '{' && kind != '[' {
		return text, err
	}
	if kind == '{' {
		err = a.members(names)
	}
	for err == nil && kind == '[' && a.in.PeekKind() != ']' {
		_, err = a.value(names)
	}
	if err != nil {
		return "", err
	}
	return a.token()
}

func (a annotator) members(names []string) error {
	var texts []string
	for a.in.PeekKind() != '}' {
		key, err := a.token()
		if err != nil {
			return err
		}
		if key == "options" { // the operator's own text, in a map that must have only strings
			err = a.verbatim()
			if err != nil {
				return err
			}
			continue
		}
		text, err := a.value(names)
		if err != nil {
			return err
		}
		texts = append(texts, text)
		if key == "name" || key == "master" {
			names = append(names, text)
		}
	}
	var commands []advice.Suggestion
	for _, text := range texts {
		for _, s := range advice.Suggestions(text, names) {
			if !slices.Contains(commands, s) {
				commands = append(commands, s)
			}
		}
	}
	if commands == nil {
		return nil
	}
	return errors.Join(a.out.WriteToken(jsontext.String("commands")), json.MarshalEncode(a.out, commands))
}

func (a annotator) verbatim() error {
	value, err := a.in.ReadValue()
	if err != nil {
		return err
	}
	return a.out.WriteValue(value)
}

// Listener says where the Sentinel accepts commands.
type Listener struct {
	// Host is "" for a wildcard address. Without a Port, it is the path of a Unix socket.
	Host string
	Port int
	// AnnouncedPort replaces Port together with a wildcard address, unless it is 0.
	AnnouncedPort int
	// TLSConfig is the configuration file if the port requires TLS, and otherwise "".
	TLSConfig string
}

// invocation says how the commands that the dashboard shows reach this Sentinel. It never has a password.
//
// Rule: O-53a.
func (s *Server) invocation(v *status.Vitals) advice.Invocation {
	inv, hasProfile := v.Group.Invocation(diagnosis.HostOf(v.Announced))
	if hasProfile {
		return inv
	}
	inv.Program = syntax.ShellWord(cmp.Or(s.program, "gosentinel"))
	l := s.o.Listener
	if l.Host == "" {
		l.Host = "127.0.0.1"
		if v.Announced != "" {
			l.Host, l.Port = diagnosis.HostOf(v.Announced), cmp.Or(l.AnnouncedPort, l.Port)
		}
	}
	inv.Options = " --sentinel " + syntax.ShellWord(net.JoinHostPort(l.Host, strconv.Itoa(l.Port)))
	if l.Port == 0 {
		inv.Options = " --socket " + syntax.ShellWord(l.Host)
	}
	if l.TLSConfig != "" {
		inv.Options += " --config " + syntax.ShellWord(l.TLSConfig)
	}
	return inv
}

// loginOptions log in as the user of a request.
func loginOptions(r *http.Request) string {
	user, _, hasLogin := r.BasicAuth()
	switch {
	case !hasLogin:
		return ""
	case user == "" || user == "default":
		return " --askpass"
	}
	return " --user " + syntax.ShellWord(user) + " --askpass"
}
