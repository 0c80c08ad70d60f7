package trace

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// masker replaces secrets. Equal secrets get equal masks and an empty one stays
// empty, since the core compares them; that is all a mask tells. The key
// lives and dies with the process. The nil masker leaves everything as it is:
// a replay has masks only.
type masker struct {
	key  [32]byte
	core *sentinel.Core // nil unless it has hello secrets
}

func newMasker() *masker {
	k := &masker{}
	_, _ = rand.Read(k.key[:])
	return k
}

// text is the mask of one secret. A line feed in it is kept, since the core
// refuses such a secret.
func (k *masker) text(secret string) string {
	if k == nil || secret == "" {
		return secret
	}
	h := hmac.New(sha256.New, k.key[:])
	h.Write([]byte(secret))
	masked := "***" + hex.EncodeToString(h.Sum(nil)[:8])
	if strings.Contains(secret, "\n") {
		masked += "\n"
	}
	return masked
}

// helloChannel is the channel of every sentinel.Hello.
const helloChannel = "__sentinel__:hello"

// published is a message as it would be if the masks were the hello secrets. A replay
// then accepts the same hellos, and the trace has no signature to guess a secret from.
func (k *masker) published(channel, payload string) string {
	if k == nil || k.core == nil {
		return payload
	}
	return k.core.ResignHello(channel, payload, k.text)
}

// hello is published for a message on the hello channel.
func (k *masker) hello(payload []byte) []byte {
	if k == nil || k.core == nil {
		return payload
	}
	return []byte(k.published(helloChannel, string(payload)))
}

// args are the words of a request without secrets.
func (k *masker) args(in sentinel.Request) [][]byte {
	switch name := in.Command.FullName; {
	case k == nil:
	case name == "publish" && string(in.Args[1]) == helloChannel:
		return [][]byte{in.Args[0], in.Args[1], k.hello(in.Args[2])}
	case name == "sentinel|set":
		return k.setArgs(in.Args)
	case name == "sentinel|config" && strings.EqualFold(string(in.Args[2]), "set"):
		return k.configArgs(in.Args)
	}
	return in.Args
}

// setArgs masks the values of secret options, and all that follows an option
// that does not exist: it may be a secret behind a misspelt name.
func (k *masker) setArgs(args [][]byte) [][]byte {
	args = slices.Clone(args)
	for i := 3; i < len(args); {
		values, secret := len(args), true
		if o := conf.FindOption(string(args[i])); o != nil {
			values, secret = o.Values, o.Secret
		}
		for j := i + 1; j <= i+values && j < len(args) && secret; j++ {
			args[j] = []byte(k.text(string(args[j])))
		}
		i += 1 + values
	}
	return args
}

// plainSettings are the keys of SENTINEL CONFIG SET whose values are no
// secrets.
var plainSettings = []string{
	"resolve-hostnames", "announce-hostnames", "announce-ip", "announce-port", "sentinel-user", "loglevel", "tls-verify-hostnames",
}

// configArgs masks the value of sentinel-pass, and of keys that do not exist.
func (k *masker) configArgs(args [][]byte) [][]byte {
	args = slices.Clone(args)
	for i := 3; i+1 < len(args); i += 2 {
		if !slices.Contains(plainSettings, strings.ToLower(string(args[i]))) {
			args[i+1] = []byte(k.text(string(args[i+1])))
		}
	}
	return args
}

// reply is the reply of SENTINEL CONFIG GET without its secret.
func (k *masker) reply(v resp.Value) resp.Value {
	if k == nil || v.Kind != resp.Map {
		return v
	}
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == "sentinel-pass" {
			v.Elems = slices.Clone(v.Elems)
			v.Elems[i+1].Str = k.text(v.Elems[i+1].Str)
		}
	}
	return v
}

var errSecrets = errors.New("the number of masked passwords does not match")

// boot takes the secrets out of a State: their masks, in the order in which
// putSecrets gives them back.
func (k *masker) boot(st conf.State) (conf.State, []string) {
	secrets := []string{k.text(st.RequirePass.Reveal()), k.text(st.SentinelPass.Reveal())}
	st.RequirePass, st.SentinelPass = conf.Secret{}, conf.Secret{}
	st.Masters = slices.Clone(st.Masters)
	for i, m := range st.Masters {
		if m.AuthPass != nil {
			secrets = append(secrets, k.text(m.AuthPass.Reveal()))
			bare := *m
			bare.AuthPass = &conf.Secret{}
			st.Masters[i] = &bare
		}
	}
	st.Clusters = slices.Clone(st.Clusters)
	for i, c := range st.Clusters {
		if c.AuthPass != nil {
			secrets = append(secrets, k.text(c.AuthPass.Reveal()))
			bare := *c
			bare.AuthPass = &conf.Secret{}
			st.Clusters[i] = &bare
		}
	}
	st.SecretFiles = slices.Clone(st.SecretFiles)
	for i, f := range st.SecretFiles {
		secrets = append(secrets, k.texts(f.Values)...)
		st.SecretFiles[i].Values = make([]conf.Secret, len(f.Values))
	}
	secrets = append(secrets, k.texts(st.HelloSecrets)...)
	st.HelloSecrets = make([]conf.Secret, len(st.HelloSecrets))
	return st, secrets
}

// putSecrets gives st the masks that boot made; false if they are not as many.
func putSecrets(st *conf.State, secrets []string) bool {
	places := []*conf.Secret{&st.RequirePass, &st.SentinelPass}
	for _, m := range st.Masters {
		if m == nil {
			return false
		}
		if m.AuthPass != nil {
			places = append(places, m.AuthPass)
		}
	}
	for _, c := range st.Clusters {
		if c == nil {
			return false
		}
		if c.AuthPass != nil {
			places = append(places, c.AuthPass)
		}
	}
	for _, f := range st.SecretFiles {
		for i := range f.Values {
			places = append(places, &f.Values[i])
		}
	}
	if len(secrets) > len(places) { // earlier releases recorded no masks for these
		for i := range st.HelloSecrets {
			places = append(places, &st.HelloSecrets[i])
		}
	}
	if len(places) != len(secrets) {
		return false
	}
	for i, p := range places {
		*p = conf.NewSecret(secrets[i])
	}
	return true
}
