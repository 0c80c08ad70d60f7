package forwarding

import (
	"slices"
	"strings"
)

// LocalWord is the last argument of a forwarded command. It keeps the receiver from forwarding the command again.
const LocalWord = "LOCAL"

// Words returns the words of a FORGET or ACK about one master. args follow the name in the operator's command, where it
// may be *.
func Words(subcommand, master string, args [][]byte) []string {
	words := []string{strings.ToUpper(subcommand), master}
	for _, a := range args {
		words = append(words, string(a))
	}
	return words
}

// Forwarded returns a FORGET or ACK as it is sent to a peer.
func (c *Command) Forwarded() []string {
	return slices.Concat([]string{"SENTINEL"}, c.Words, []string{LocalWord})
}

// HasWords reports whether an operator would type the command with these words.
func (c *Command) HasWords(words []string) bool { return slices.Equal(c.Words, words) }

// CanSend reports whether the command can be sent to p now.
func (d *Delivery) CanSend(p Peer) bool {
	isGosentinel := p.IsConnected && p.IsKindKnown && p.IsGosentinel // shown on this connection
	isInFlight := d.SentOn == p.Conn
	return isGosentinel && !p.IsDisplaced && !isInFlight
}

// Tracked is a pointer to a Delivery, or to a struct that embeds one.
type Tracked interface{ HasWords(words []string) bool }

// Ledger holds the commands that are forwarded over one link to a peer. The zero value is empty.
type Ledger[D Tracked] struct {
	maintenance map[string]D   // the latest state, by master or cluster name
	commands    map[string][]D // FORGET and ACK, by master name
}

// Maintenance returns the MAINTENANCE command for a master or cluster, or the zero value.
func (l *Ledger[D]) Maintenance(name string) D { return l.maintenance[name] }

// SetMaintenance replaces the MAINTENANCE command for a master or cluster.
func (l *Ledger[D]) SetMaintenance(name string, d D) {
	if l.maintenance == nil {
		l.maintenance = map[string]D{}
	}
	l.maintenance[name] = d
}

// Commands returns the FORGET and ACK commands for a master, oldest first.
func (l *Ledger[D]) Commands(master string) []D { return l.commands[master] }

// SetCommands replaces the FORGET and ACK commands for a master.
func (l *Ledger[D]) SetCommands(master string, all []D) {
	if len(all) == 0 {
		delete(l.commands, master)
		return
	}
	if l.commands == nil {
		l.commands = map[string][]D{}
	}
	l.commands[master] = all
}

// Add adds a FORGET or ACK that has these words. It replaces a pending one with the same words.
func (l *Ledger[D]) Add(master string, words []string, d D) {
	rest := slices.DeleteFunc(l.commands[master], func(old D) bool { return old.HasWords(words) })
	l.SetCommands(master, append(rest, d))
}

// Drop discards all commands for a master.
func (l *Ledger[D]) Drop(master string) {
	delete(l.commands, master)
	delete(l.maintenance, master)
}
