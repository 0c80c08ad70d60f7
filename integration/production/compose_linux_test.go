package production

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// Each service's command runs as PID 1 on its own host. Docker itself is not involved.
//
// Rule: M-4, M-10, M-30.
func TestComposeCommands(t *testing.T) {
	netns.Needs(t)
	fixture.NeedsRedis(t)
	var compose struct {
		Services map[string]struct {
			Entrypoint, Command, Ports []string
			Healthcheck                struct{ Test []string }
		}
		Configs map[string]struct{ Content string }
	}
	bed := fixture.Bed(t)
	local := strings.NewReplacer("/run/secrets", bed.Dir, "/sentinel.conf", bed.Dir+"/sentinel.conf",
		"gosentinel,", bed.Dir+"/gosentinel,", "redis-server,", bed.Programs.Redis+",")
	require.NoError(t, yaml.Unmarshal([]byte(local.Replace(read(t, "../../deploy/compose/compose.yaml"))), &compose))
	require.NoError(t, exec.Command(bed.Programs.Ours, "copy-binary", bed.Dir).Run())
	network, err := netns.New(len(compose.Services))
	t.Cleanup(network.Close)
	require.NoError(t, err)
	files := map[string]string{"password": "secret", "sentinel.conf": compose.Configs["sentinel.conf"].Content}
	hosts := map[string]*netns.Host{}
	for name := range compose.Services {
		h := network.Hosts[len(hosts)]
		hosts[name] = h
		files["hosts"] += h.IP + " " + name + "\n"
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(bed.Dir, name), []byte(text), 0o600))
	}
	container := []string{"unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", `mount --bind ../hosts /etc/hosts && exec "$@"`, "sh"}
	processes := map[string]*testbed.Process{}
	for name, service := range compose.Services {
		processes[name], err = bed.Program(name, slices.Concat(hosts[name].Wrapper(), container, service.Entrypoint, service.Command)...)
		require.NoError(t, err)
	}
	for name, service := range compose.Services {
		argv := append(hosts[name].Wrapper(), service.Healthcheck.Test[1:]...)
		fixture.Until(t, patience, func() error { return exec.Command(argv[0], argv[1:]...).Run() })
	}
	published := map[string]string{}
	for name, service := range compose.Services {
		for _, ports := range service.Ports {
			at := strings.LastIndex(ports, ":")
			published[ports[:at]] = hosts[name].IP + ports[at:]
		}
	}
	discoverFromHost(t, published)
	check := []string{"check-write", "-u", "redis://" + hosts["proxy"].IP}
	out, err := exec.Command(bed.Programs.Ours, check...).CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "NOAUTH")
	processes["server-1"].Kill()
	fixture.Until(t, patience, func() error { return exec.Command(bed.Programs.Ours, append(check, "-a", "secret")...).Run() })
}

// discoverFromHost checks that a client on the developer's machine discovers only published ports,
// and the right ones. published maps each of them to the container's address.
func discoverFromHost(t *testing.T, published map[string]string) {
	fixture.Until(t, patience, func() error {
		// The proxy's read-only endpoint stands for both replicas.
		count := map[string]int{"REPLICAS": 1, "SENTINELS": 2}
		for list, role := range map[string]string{"REPLICAS": "slave", "SENTINELS": "sentinel"} {
			v, err := testbed.Do(published["127.0.0.1:26381"], "secret", "SENTINEL", list, "mymaster")
			if err != nil || len(v.Elems) != count[list] {
				return fmt.Errorf("SENTINEL %s lists %d: %v", list, len(v.Elems), err)
			}
			for _, row := range v.Elems {
				got, err := testbed.Do(published[reply.FieldsOf(row).Address()], "secret", "ROLE")
				if err != nil || got.Elems[0].Str != role {
					return fmt.Errorf("the role of %v is %v: %v", row, got, err)
				}
			}
		}
		v, err := testbed.Do(published["127.0.0.1:26381"], "secret", "SENTINEL", "MASTER", "mymaster")
		if err != nil {
			return err
		}
		require.Equal(t, "127.0.0.1:6380", reply.FieldsOf(v).Address(), "the master's address is the proxy's")
		_, err = testbed.Do(published[reply.FieldsOf(v).Address()], "secret", "SET", "greeting", "hello")
		return err
	})
}
