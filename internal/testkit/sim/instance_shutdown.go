package sim

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// shutdownTimeout is the servers' default.
const shutdownTimeout = 10 * time.Second

// shutdownCommand runs SHUTDOWN [ABORT] on a master with a replica that never catches up. It replies
// immediately, like the sending of SIGTERM. Stop is the shutdown that does not wait.
func (i *Instance) shutdownCommand(cmd []string) resp.Value {
	defer i.changed()
	if len(cmd) > 1 && strings.EqualFold(cmd[1], "ABORT") {
		i.exitsAt = 0
		i.w.after(0, call(func() { i.do(i.unpark) }), 0)
		return resp.OK
	}
	i.exitsAt = i.w.now + shutdownTimeout
	i.w.after(shutdownTimeout, call(func() {
		if i.exitsAt == i.w.now {
			i.Stop()
		}
	}), 0)
	return resp.OK
}
