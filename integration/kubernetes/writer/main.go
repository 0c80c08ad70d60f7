package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

// patience is below the API server's time limit for a proxied request.
const patience = 20 * time.Second

func main() {
	writer := workload.Start(connect, 10*time.Millisecond)
	var mu sync.Mutex
	since := time.Now()
	http.HandleFunc("GET /check", func(w http.ResponseWriter, _ *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		err := writer.AwaitProgress(30, patience)
		if err == nil {
			err = writer.AwaitFinishedJob(patience)
		}
		if err != nil {
			fmt.Fprint(w, "waiting: ", err)
			return
		}
		report := writer.Since(since)
		err = writer.Verify(patience)
		if err != nil {
			fmt.Fprint(w, "failed: ", err)
			return
		}
		since = time.Now()
		fmt.Fprint(w, "ok: ", report)
	})
	serveLibrary()
	log.Fatal(http.ListenAndServe(":8080", nil))
}

// certificates returns the CA certificates, or nil if the release has no TLS.
func certificates() *x509.CertPool {
	ca, err := os.ReadFile("/secrets/ca.crt")
	if err != nil {
		return nil
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	return roots
}

func connect() (*testbed.Client, error) {
	password, err := os.ReadFile("/secrets/password")
	if err != nil {
		return nil, err
	}
	// The Service's IP keeps this client's own lookups out of the pauses.
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(os.Getenv("CACHE_SERVICE_HOST"), "6379"), 250*time.Millisecond)
	if err != nil {
		return nil, err
	}
	if roots := certificates(); roots != nil {
		conn = tls.Client(conn, &tls.Config{RootCAs: roots, ServerName: "cache"})
	}
	c := testbed.NewClient(conn)
	c.Timeout = time.Second
	return c, c.Login("default", string(password))
}
