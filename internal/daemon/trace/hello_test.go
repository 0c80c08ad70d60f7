package trace

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/sentinel"
)

// signedHello is the hello of peer number n, signed with secret.
func signedHello(n int, secret string, now sentinel.Stamp) string {
	text := fmt.Sprintf("10.0.1.%d,26379,%040d,0,m,10.0.0.1,6379,0,%d", n, n, now.Wall)
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("gosentinel-hello-1," + text))
	return fmt.Sprintf("%s,%x", text, mac.Sum(nil))
}

// A replay has only masks for the hello secrets. It must still send the recorded
// hellos, and accept and reject the same ones.
//
// Rule: G-93, ADR 0003.
func TestSignedHellosReplay(t *testing.T) {
	secrets := []conf.Secret{conf.NewSecret("hush-first-secret"), conf.NewSecret("hush-second-secret")}
	for name, boot := range map[string]conf.State{
		"inline": {HelloSecrets: secrets},
		"file":   {SecretFiles: conf.SecretFiles{{Setting: conf.HelloSecretFile, Path: "f", Values: secrets}}},
	} {
		t.Run(name, func(t *testing.T) {
			boot.MyID, boot.Port, boot.HelloAuth = strings.Repeat("a", 40), 26379, conf.AuthRequire
			boot.Masters = []*conf.Master{{Name: "m", Addr: conf.Endpoint{Host: "10.0.0.1", Port: 6379}, Options: conf.DefaultOptions(2)}}
			now := sentinel.Stamp{Wall: 1e12}
			core, err := sentinel.New(now, boot, 1)
			require.NoError(t, err)
			path := filepath.Join(t.TempDir(), "x")
			r := NewRecorder(core, now, boot, 1, Options{Path: path})
			sent, subscribed := 0, sentinel.LinkID(0)
			var take func([]sentinel.Effect)
			take = func(es []sentinel.Effect) {
				for _, e := range append([]sentinel.Effect(nil), es...) {
					if d, ok := e.Action.(sentinel.Dial); ok {
						if d.PubSub {
							subscribed = d.Link
						}
						defer func() { take(r.Step(now, sentinel.LinkUp{Link: d.Link, Local: "10.0.1.9"})) }()
					}
					sent += strings.Count(EffectText(e), helloChannel+" 10.0.1.9")
				}
			}
			take(r.Start())
			for range 25 {
				now.Mono, now.Wall = now.Mono+100*time.Millisecond, now.Wall+100
				take(r.Step(now, sentinel.Tick{}))
			}
			take(r.Step(now, sentinel.Hello{Link: subscribed, Payload: []byte(signedHello(1, "hush-first-secret", now))}))
			take(r.Step(now, request(1, "PUBLISH "+helloChannel+" "+signedHello(2, "hush-second-secret", now))))
			take(r.Step(now, request(2, "PUBLISH "+helloChannel+" "+signedHello(3, "another-secret", now))))
			r.Close()

			require.Positive(t, sent)
			_, _, events := replay(t, path)
			require.Equal(t, 2, strings.Count(strings.Join(events, " "), "+sentinel"))
		})
	}
}
