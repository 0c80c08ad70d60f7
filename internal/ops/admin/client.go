package admin

import (
	"cmp"
	"context"
	"errors"
	"time"

	"gosentinel/internal/survey"
	"gosentinel/internal/sys/tlsdiag"
	"gosentinel/internal/wire/reply"
)

// connectRetry is the pause between two rounds of Connect, short enough to notice a restarted Sentinel promptly.
const connectRetry = 500 * time.Millisecond

// Client reaches the Sentinels of a group. Its creator closes the Asker.
type Client struct {
	*survey.Asker
	First    string            // the Sentinel from which the others are discovered
	Seeds    []string          // all addresses that the operator gave
	Skip     []Endpoint        // Sentinels that, according to the operator, do not monitor the named masters
	Only     bool              // do not query its peers
	Program  string            // the installed name, for suggested commands
	Options  string            // the connection options that a suggested command needs, each after a space
	Progress func(line string) // receives messages about waits, unescaped
}

// Connect sets First to the first usable address. It retries until the deadline, unless only
// logins or TLS handshakes fail. advise adds advice to the error of each address.
func (c *Client) Connect(ctx context.Context, addresses []string, deadline time.Time, advise func(error) error) error {
	for {
		isTransient, err := c.findFirst(ctx, addresses, advise)
		if err == nil {
			return nil
		}
		if !isTransient || time.Until(deadline) < connectRetry || Sleep(ctx, connectRetry) != nil {
			return NoSentinel(err)
		}
	}
}

// findFirst tries each address once.
func (c *Client) findFirst(ctx context.Context, addresses []string, advise func(error) error) (isTransient bool, err error) {
	var refused []error
	fallback := ""
	for _, address := range addresses {
		_, err := c.Ask(ctx, address, "PING")
		if err == nil || survey.Code(err) == "NOPERM" {
			isUsable := len(addresses) == 1 || c.savesState(ctx, address)
			if isUsable {
				c.First = address
				return false, nil
			}
			fallback = cmp.Or(fallback, address)
			continue
		}
		isTransient = isTransient || (survey.Code(err) == "" && tlsdiag.Of(err) == tlsdiag.None)
		refused = append(refused, advise(err))
	}
	if fallback != "" {
		c.First = fallback
		return false, nil
	}
	return isTransient, errors.Join(refused...)
}

// savesState is false for a Sentinel with a full disk, which replies to PING but can change nothing.
func (c *Client) savesState(ctx context.Context, address string) bool {
	answer, err := c.Ask(ctx, address, "INFO")
	if err != nil {
		return survey.Code(err) == "NOPERM"
	}
	text, _ := answer.(string)
	return reply.InfoFields(text)["gosentinel_save_error"] == ""
}

// Sleep waits for d. It returns the error of ctx if that ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
