package launcher

import (
	"context"
	"log/slog"
	"os"
	"sync"

	"gosentinel/conf"
	"gosentinel/internal/daemon/process"
)

// Launcher runs the proxies of one configuration. Its methods are safe for concurrent use.
type Launcher struct {
	proxies []*proxy
	tls     conf.TLS

	mu    sync.Mutex
	state conf.State // the newest, from which the proxies inherit
}

// Check returns every problem in the proxy lines of cfg. Unlike New, it does not load
// the certificates that they name.
func Check(cfg *conf.Config) []*conf.FatalError { return newProxyReader(cfg).wrong }

// Run keeps each proxy's child process running until ctx is done, and returns once all
// have exited. Call it once.
func (s *Launcher) Run(ctx context.Context, log *slog.Logger) {
	var running sync.WaitGroup
	for _, k := range s.proxies {
		running.Go(func() { k.run(ctx, log) })
	}
	running.Wait()
}

// IsChild reports whether a Launcher started this process, which must then call ChildMain.
func IsChild() bool { return os.Getenv(process.RoleEnv) == childRole }
