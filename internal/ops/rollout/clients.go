package rollout

import (
	"context"
	"fmt"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/ops/bootstrap"
	"gosentinel/internal/survey"
)

// checkClients refuses to stop the proxy that the applications' URL names while it has clients, because
// they may know no other address. A host that is down has none, so its replacement is never delayed.
//
// Rule: M-21.
func (r *run) checkClients(context.Context) error {
	name := bootstrap.Newest(r.sources).Group.RemovedURLHost(r.dir.Removed())
	if r.leaving[name] == nil || r.Force {
		return nil
	}
	replies, err := r.leaving[name].Ask([]Command{{Words: []string{"SENTINEL", "PROXY"}}})
	if err != nil {
		return err
	}
	var clients int64
	for _, reply := range replies {
		proxies, _ := reply.Value.([]any) // a Sentinel that is stopped has none
		for _, proxy := range proxies {
			fields := survey.FieldsOf(proxy)
			clients += fields.Number("clients") + fields.Number("read-only-clients")
		}
	}
	if clients == 0 {
		return nil
	}
	return fmt.Errorf("the applications' URL named %s, whose proxy still has %s. Give the new clients/url to the applications, "+
		"or move them to a local proxy. If they can reach another host, add --force", name, plural.Count(int(clients), "client"))
}
