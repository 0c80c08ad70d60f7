package sentinel

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/wire/resp"
)

// Whoever may publish on an instance can announce a master, and would be sent the
// passwords of the group. A hello can be signed with a secret that the Sentinels
// share: two more fields, a stamp that rises and a code over all before it. Who does
// not know of them ignores such a hello, and hears the plain one in front of it.
//
// Rule: G-90 to G-97.

const (
	// signedAs begins what is signed, so that the secret signs nothing else.
	signedAs = "gosentinel-hello-1,"
	// plainFields is how many fields a hello has, signedFields one that is signed.
	plainFields, signedFields = 8, 10
	// stampSpan is how far the clocks of two Sentinels may be apart.
	stampSpan = 5 * time.Minute
	// stampsKept bounds the senders whose last stamps are remembered.
	stampsKept = 1 << 16
)

// helloAuth is what is known of signed hellos. The zero value has heard none.
type helloAuth struct {
	last   int64                // our own last stamp, Unix ms
	stamps map[string]lastStamp // of each sender for each master
}

// lastStamp is the last that counted.
type lastStamp struct {
	stamp int64         // Unix ms
	at    time.Duration // when it came
}

// mayBeSetBack reports whether an older stamp may count as well: its sender's clock was
// ahead of ours, was set back, and the sender has started anew since, as it has not been
// heard for so long. Else nobody would hear it till it has caught up.
//
// Rule: G-97.
func (l lastStamp) mayBeSetBack(c *Core) bool {
	return l.stamp > c.now.Wall && c.now.Mono-l.at > 3*c.params.publishPeriod
}

// signHello is a hello with its stamp and its code.
//
// Rule: G-91.
func (c *Core) signHello(plain string) string {
	// After a clock that was far ahead is set right, nobody would hear us for as long.
	if last := c.auth.last; c.now.Wall > last || last-c.now.Wall > ms(stampSpan) {
		c.auth.last = c.now.Wall
	} else {
		c.auth.last++
	}
	text := strconv.AppendInt(append([]byte(plain), ','), c.auth.last, 10)
	return string(append(append(text, ','), helloCode(&c.helloSecrets()[0], text)...))
}

// helloCode is the code over the first fields of a hello, in hexadecimal.
func helloCode(secret *conf.Secret, text []byte) []byte {
	mac := hmac.New(sha256.New, []byte(secret.Reveal()))
	mac.Write([]byte(signedAs))
	mac.Write(text)
	return hex.AppendEncode(nil, mac.Sum(nil))
}

// ResignHello returns a message that one of this Sentinel's secrets signs with the signature
// of replace(secret) instead, and any other message unchanged. A recording needs this because
// its replay has only replacements for the secrets.
func (c *Core) ResignHello(channel, payload string, replace func(secret string) string) string {
	if channel != helloChannel || strings.Count(payload[:min(len(payload), maxHello)], ",") != signedFields-1 {
		return payload
	}
	end := strings.LastIndexByte(payload, ',')
	text := []byte(payload[:end])
	for _, secret := range c.helloSecrets() {
		if hmac.Equal([]byte(payload[end+1:]), helloCode(&secret, text)) {
			return payload[:end+1] + string(helloCode(new(conf.NewSecret(replace(secret.Reveal()))), text))
		}
	}
	return payload
}

// helloCommands are those that announce us with a hello.
//
// Rule: B-410, G-92.
func (c *Core) helloCommands(word, plain string) (cmds [][]string) {
	if c.general.HelloAuth != conf.AuthRequire {
		cmds = append(cmds, []string{word, helloChannel, plain})
	}
	if c.signsHellos() {
		cmds = append(cmds, []string{word, helloChannel, c.signHello(plain)})
	}
	return cmds
}

// signsHellos reports whether hellos are signed, and looked at for that.
func (c *Core) signsHellos() bool {
	return c.general.HelloAuth != "" && c.general.HelloAuth != conf.AuthOff
}

// authentic is the plain part of a hello that counts, nil if it does not: where
// signatures are required only those do that are signed, else only the plain ones.
//
// Rule: G-93, G-94, G-96.
func (c *Core) authentic(payload []byte, from *instance) []byte {
	commas := bytes.Count(payload[:min(len(payload), maxHello)], []byte{','})
	signed, required := commas == signedFields-1, c.general.HelloAuth == conf.AuthRequire
	if !signed {
		if required {
			c.refuseHello(payload, from, findingUnsigned, "it is not signed")
			return nil
		}
		return payload
	}
	// Its sender may send no other: who does not require signatures takes what it says as if there were none.
	said := payload[:bytes.LastIndexByte(payload, ',')]
	said = said[:bytes.LastIndexByte(said, ',')]
	if id, _ := helloNames(said); !required && string(id) == c.myID {
		return nil // the plain one has come back, too
	}
	if !c.signsHellos() {
		return said
	}
	plain, why := c.verify(payload)
	if why != "" {
		c.refuseHello(payload, from, findingForged, why)
	}
	if p := c.helloPeer(plain); p != nil {
		p.signedAt = c.now.Mono
	}
	if required {
		return plain
	}
	return said
}

// helloPeer is the peer that a hello is from; nil = we do not know it.
func (c *Core) helloPeer(payload []byte) *peer {
	if payload == nil {
		return nil
	}
	id, name := helloNames(payload)
	if m := c.byName[string(name)]; m != nil {
		return m.findPeer(string(id))
	}
	return nil
}

// verify checks code and stamp of a signed hello. Without plain it does not count, for
// the reason why, if that is to be told.
//
// Rule: G-93, G-97.
func (c *Core) verify(payload []byte) (plain []byte, why string) {
	end := bytes.LastIndexByte(payload, ',')
	good := false
	for _, secret := range c.helloSecrets() {
		good = good || hmac.Equal(payload[end+1:], helloCode(&secret, payload[:end]))
	}
	if !good {
		return nil, "its signature is invalid"
	}
	at := bytes.LastIndexByte(payload[:end], ',')
	stamp, ok := resp.ParseInt(payload[at+1 : end])
	plain = payload[:at]
	off := time.Duration(stamp-c.now.Wall) * time.Millisecond
	if !ok || off.Abs() > stampSpan {
		return nil, "its clock is off by " + strconv.FormatInt(int64(off/time.Second), 10) + " s"
	}
	id, name := helloNames(plain)
	if string(id) == c.myID {
		return plain, "" // it comes back by each instance, in any order
	}
	key := string(id) + "," + string(name)
	if last := c.auth.stamps[key]; stamp <= last.stamp && !last.mayBeSetBack(c) {
		return nil, "" // the same comes by many ways
	}
	if c.auth.stamps == nil || len(c.auth.stamps) >= stampsKept {
		c.auth.stamps = map[string]lastStamp{}
	}
	c.auth.stamps[key] = lastStamp{stamp, c.now.Mono}
	return plain, ""
}

// refuseHello drops a hello for how it is signed.
func (c *Core) refuseHello(payload []byte, from *instance, code findingCode, why string) {
	id, name := helloNames(payload)
	if string(id) == c.myID {
		return // our own of before
	}
	ip, rest, _ := bytes.Cut(payload, []byte{','})
	port, _, _ := bytes.Cut(rest, []byte{','})
	who := plain(shortID(string(id)) + " " + string(ip) + ":" + string(port))
	// A peer that is still on "watch" sends each hello in both forms, which needs no repair.
	p := c.helloPeer(payload)
	alsoSigns := p != nil && p.signedAt > 0 && c.now.Mono-p.signedAt <= 3*c.params.publishPeriod
	if code != findingUnsigned {
		c.turnAway(string(name), code, "hello with an invalid signature from %s: %s", who, why)
	} else if !alsoSigns {
		c.turnAway(string(name), code, "unsigned hello from %s", who)
	}
	h := helloMessage{runID: string(id[:min(len(id), maxCandidate)]), master: string(name)}
	c.dropHello(&h, from, why)
}
