package daemon

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

// cloneCheckTime bounds how long unresponsive Sentinels can delay the start.
const cloneCheckTime = 500 * time.Millisecond

// checkClone returns an error if a running Sentinel has this one's ID, as when its files have
// been copied. The two would count as one voter, and could cast different votes in one epoch.
// It must be called before this process listens, so that only another process can reply.
//
// Rule: B-933.
func checkClone(state *conf.State, options survey.Options) error {
	peers := peersToQuery(state)
	if state.MyID == "" || len(peers) == 0 {
		return nil
	}
	login := state.PeerLogin()
	options.User, options.Password = login.User, login.Password.Reveal()
	asker := survey.New(options)
	defer asker.Close()
	ctx, cancel := context.WithTimeout(context.Background(), cloneCheckTime)
	defer cancel()

	entry := findEntry(ctx, asker, peers, state.MyID)
	if entry == nil || entry.Down() {
		return nil
	}
	// The peer may not have noticed yet that this Sentinel's previous process has ended.
	id, _ := asker.Ask(ctx, entry.Address(), "SENTINEL", "MYID")
	if id != state.MyID {
		return nil
	}
	remedy := "remove the 'sentinel myid' line from the config file"
	if state.StateFile != "" {
		remedy = "remove any 'sentinel myid' line from the config file, and delete the copied state file " + state.StateFile
	}
	return abort{fmt.Sprintf("The Sentinel at %s is already running with the ID %s. To add a Sentinel, %s. To move that Sentinel here, stop it first",
		entry.Address(), state.MyID, remedy)}
}

// peersToQuery maps the address of each known peer to a master that it monitors. It leaves out
// masters with a declared list of Sentinels, whose saved peers may no longer belong to the group.
func peersToQuery(state *conf.State) map[string]string {
	peers := map[string]string{}
	for _, m := range state.Masters {
		for _, p := range m.Sentinels {
			if m.Peers == "" && p.Addr.Port != 0 {
				peers[reply.Join(p.Addr.Host, strconv.Itoa(p.Addr.Port))] = m.Name
			}
		}
	}
	return peers
}

// findEntry returns the entry for id from the first peer that lists it, or nil.
func findEntry(ctx context.Context, asker *survey.Asker, peers map[string]string, id string) reply.Fields {
	lists := make(chan []reply.Fields, len(peers))
	for address, master := range peers {
		go func() {
			list, _ := asker.Ask(ctx, address, "SENTINEL", "SENTINELS", master) // a failure is no evidence
			lists <- survey.ListOf(list)
		}()
	}
	for range peers {
		select {
		case <-ctx.Done():
			return nil
		case list := <-lists:
			for _, entry := range list {
				if entry["runid"] == id {
					return entry
				}
			}
		}
	}
	return nil
}
