package proxy

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// sharedPool starts a master and a proxy whose clients share one pool. login creates a user and connects as it.
func sharedPool(t *testing.T) (master *testbed.Redis, login func(user, rules string) *testbed.Client) {
	bed := fixture.Bed(t)
	master, err := bed.Redis("redis", testbed.RedisOptions{})
	require.NoError(t, err)
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{"sentinel monitor mm 127.0.0.1 " + strconv.Itoa(master.Port) + " 1"}})
	require.NoError(t, err)
	d := open(t, bed, []*testbed.Sentinel{s}, "--threads", "1", "--hold", longest)
	return master, func(user, rules string) *testbed.Client {
		_, err := master.Do(strings.Fields("ACL SETUSER " + user + " on >p " + rules)...)
		require.NoError(t, err)
		c := d.client(t)
		text(t, c, "AUTH", user, "p")
		return c
	}
}

// Rule: P-43: a revoked user's command does not run as the previous user of a pooled connection.
func TestRevokedUserOnPooledConnection(t *testing.T) {
	t.Parallel()
	master, login := sharedPool(t)
	admin := login("admin", "~* +@all")
	for i, revoke := range []string{"ACL DELUSER %s", "ACL SETUSER %s resetpass >new", "ACL SETUSER %s off"} {
		user := "reader" + strconv.Itoa(i)
		reader := login(user, "~* +@read")
		text(t, admin, "SET", "k", "kept") // the pool's only connection now belongs to the administrator
		_, err := master.Do(strings.Fields(fmt.Sprintf(revoke, user))...)
		require.NoError(t, err)
		_, err = reader.Do("DEL", "k")
		require.Error(t, err)
		require.Equal(t, "kept", text(t, admin, "GET", "k"), revoke)
	}
}

// Rule: P-43: concurrent clients keep their users and databases, including users that may not run SELECT.
func TestUsersAndDatabasesOnPooledConnections(t *testing.T) {
	t.Parallel()
	master, login := sharedPool(t)
	const rounds = 100
	databases := []string{"0", "3", "0", "5", "0", "3"}
	var clients []*testbed.Client
	for i, db := range databases {
		name := "app" + strconv.Itoa(i)
		if db == "0" {
			clients = append(clients, login(name, "~"+name+" +incr"))
			continue
		}
		clients = append(clients, login(name, "~"+name+" +incr +select"))
		text(t, clients[i], "SELECT", db)
	}
	var wg sync.WaitGroup
	for i, c := range clients {
		wg.Go(func() {
			for range rounds {
				if _, err := c.Do("INCR", "app"+strconv.Itoa(i)); err != nil {
					t.Errorf("client %d: %v", i, err)
					return
				}
			}
		})
	}
	wg.Wait()
	direct, err := master.Dial()
	require.NoError(t, err)
	defer direct.Close()
	direct.Timeout = patience
	for i, db := range databases {
		text(t, direct, "SELECT", db)
		require.Equal(t, strconv.Itoa(rounds), text(t, direct, "GET", "app"+strconv.Itoa(i)))
	}
}
