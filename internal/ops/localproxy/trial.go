package localproxy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"gosentinel/internal/proxy/proxyd"
)

// try runs a proxy on private sockets until it is ready or ctx ends. Its error has the proxy's own reasons.
func try(ctx context.Context, set proxyd.Settings) error {
	dir, err := os.MkdirTemp("", "gosentinel-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	probe := filepath.Join(dir, "http")
	set.Listen, set.HTTP = []string{"unix:" + filepath.Join(dir, "proxy")}, "unix:"+probe
	set.ReadOnly, set.TLS.Listen, set.TLS.ReadOnly, set.Control = nil, nil, nil, ""

	var warnings bytes.Buffer
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() {
		ended <- proxyd.Run(running, set, nil, slog.New(slog.NewTextHandler(&warnings, &slog.HandlerOptions{Level: slog.LevelWarn})))
		stop()
	}()
	obstacle := awaitReady(running, probe)
	stop()
	err = <-ended
	if err != nil || obstacle == "" {
		return err
	}
	return fmt.Errorf("the proxy does not become ready:\n%s\n%s", obstacle, strings.TrimSpace(warnings.String()))
}

// awaitReady returns "" once /readyz succeeds, or its last reply when ctx ends.
func awaitReady(ctx context.Context, socket string) (obstacle string) {
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socket) },
	}}
	obstacle = "it has not started"
	poll(ctx, func() bool {
		response, err := client.Get("http://proxy/readyz")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body) // the status is the result
		obstacle = "/readyz: " + strings.TrimSpace(string(body))
		if response.StatusCode == http.StatusOK {
			obstacle = ""
		}
		return obstacle == ""
	})
	return obstacle
}

// poll reports whether a condition has come true before ctx ends.
func poll(ctx context.Context, condition func() bool) bool {
	for ticks := time.Tick(100 * time.Millisecond); !condition(); {
		select {
		case <-ticks:
		case <-ctx.Done():
			return false
		}
	}
	return true
}
