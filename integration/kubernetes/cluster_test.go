package kubernetes

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

var (
	create     = flag.Bool("create", false, "create a cluster in private namespaces")
	kubeconfig = flag.String("kubeconfig", "", "use the disposable test cluster of this file instead")
	load       = flag.String("load", "", "with -kubeconfig, the `command` that imports an image archive on all nodes")
	only       = flag.String("scenarios", "", "run only the scenarios that match this regular expression")
	logDir     = flag.String("logs", "", "absolute directory in which to save the pods' logs after each scenario")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if !*create && *kubeconfig == "" {
		os.Exit(m.Run())
	}
	os.Setenv("CGO_ENABLED", "0") // the images have no C library
	os.Exit(fixture.Main(m))
}

const (
	clusterScript = "testdata/cluster"
	moduleSource  = "testdata/module.c"
	// nodeWithoutDNS is the only node on which the cluster script runs no DNS pod.
	nodeWithoutDNS = "node3"
)

// output runs a program and returns its standard output.
func output(argv ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", argv[len(argv)-1], err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

func mustRun(t *testing.T, argv ...string) {
	t.Helper()
	_, err := output(argv...)
	require.NoError(t, err)
}

// inCluster runs a script whose kubectl and helm can reach only the test cluster.
func inCluster(script string) (string, error) {
	if *kubeconfig != "" {
		// An empty environment keeps HELM_KUBECONTEXT and the like from selecting another cluster.
		return output("env", "-i", "PATH="+os.Getenv("PATH"), "HOME="+os.Getenv("HOME"), "KUBECONFIG="+*kubeconfig, "bash", "-ec", script)
	}
	return output(clusterScript, "run", "bash", "-ec", script)
}

// prepareCluster returns once a cluster is running and has the images.
func prepareCluster(t *testing.T) {
	if !*create && *kubeconfig == "" {
		t.Skip("run make kubernetes")
	}
	t.Cleanup(func() {
		if t.Skipped() {
			t.Error("install the missing prerequisite named above")
		}
	})
	importImage := strings.Fields(*load)
	mustRun(t, clusterScript, "install")
	archives := buildImages(t) // first, so that a missing program fails before the cluster starts
	if *kubeconfig == "" {
		mustRun(t, clusterScript, "up")
		t.Cleanup(func() { mustRun(t, clusterScript, "down") })
		importImage = []string{clusterScript, "load"}
	} else {
		require.True(t, filepath.IsAbs(*kubeconfig), "-kubeconfig needs an absolute path")
		require.FileExists(t, *kubeconfig)
		require.NotEmpty(t, importImage, "-kubeconfig needs -load")
	}
	for _, archive := range archives {
		mustRun(t, append(importImage, archive)...)
	}
}

// buildImages returns the paths of the image archives.
func buildImages(t *testing.T) []string {
	dir := t.TempDir()
	mustRun(t, "go", "build", "-o", dir, "./writer")
	last, version := fixture.LastRelease(t)
	released := version + "=" + fixture.Released(t, last)
	mustRun(t, "env", "MODULE_SOURCE="+moduleSource, "RELEASED="+released, "testdata/images", dir, fixture.Programs.Ours, dir+"/writer", "redis:test-7="+fixture.Server(t, "redis-7").Redis,
		"redis:test-8="+fixture.Server(t, "redis-8").Redis, "valkey:test-9="+fixture.Server(t, "valkey").Redis)
	archives, err := filepath.Glob(dir + "/*.tar")
	require.NoError(t, err)
	return archives
}
