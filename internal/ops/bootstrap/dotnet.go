package bootstrap

import (
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"gosentinel/internal/wire/syntax"
)

// This file derives the connection strings of StackExchange.Redis, which accepts no URL.
//
// Rule: M-67.

// The connection strings in the directory clients.
const (
	appDotNet     = "app-dotnet"
	clusterDotNet = "cluster-dotnet"
)

// fitsDotNet reports whether a connection string can hold the application's password. The library splits
// the string at commas and trims each value, and has no escapes. It would send another password, and
// log the text after a comma as a host name.
func (d *deployment) fitsDotNet() bool {
	password := d.password("app.pass")
	return !strings.Contains(password, ",") && strings.TrimSpace(password) == password && utf8.ValidString(password)
}

// dotNetFiles returns the connection strings, or none if they cannot hold the password.
func (d *deployment) dotNetFiles() directory {
	if !d.fitsDotNet() {
		return nil
	}
	login := "user=app,password=" + d.password("app.pass")
	files := directory{appDotNet: fmt.Appendf(nil, "%s,%s,syncTimeout=%d,asyncTimeout=%[3]d",
		joinPort("127.0.0.1", d.LocalPort()), login, d.dotNetTimeout().Milliseconds())}
	if d.Shards != nil {
		files[clusterDotNet] = fmt.Appendf(nil, "%s,%s,ssl=%t", strings.Join(d.proxyView().Seeds, ","), login, !d.NoTLS)
	}
	return files
}

// dotNetTimeout returns a timeout above the local proxy's longest wait, because a call that times out can still run.
func (d *deployment) dotNetTimeout() time.Duration {
	const (
		margin         = 2 * time.Second // the proxy may take 1 s more to connect
		libraryDefault = 5 * time.Second // a short hold is no reason to fail slow commands
	)
	options := []byte(strings.Join(d.proxyView().Options, "\n"))
	option := func(name string, otherwise time.Duration) time.Duration {
		value, err := syntax.Duration(lastValue(options, name), time.Millisecond)
		if err != nil {
			return otherwise // the host's check reports an invalid value
		}
		return value
	}
	// A group's default hold follows down-after-milliseconds up to this limit. With the limit,
	// applications need no new string when that setting changes.
	hold := 10 * time.Second
	if d.Shards != nil {
		hold = min(option("cluster-node-timeout", 15*time.Second)*3/2+1500*time.Millisecond, time.Minute) // P-74
	}
	return max(option("hold", hold)+margin, libraryDefault)
}
