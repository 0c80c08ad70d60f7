package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// tlsQuery is what is asked where clients and master both speak TLS.
var tlsQuery = query{id: "beside.tls", clients: 50, pipeline: 1, requests: 60_000, command: []string{"GET", "key"}}

func (b *bench) expectTLS() time.Duration {
	return 3*time.Second + time.Duration(b.rounds*3)*time.Duration(b.requests*2500)*time.Millisecond
}

// overTLS measures the ways to a master of which both sides are encrypted.
func (b *bench) overTLS(bed *testbed.Bed) error {
	doors, cert, err := b.openTLS(bed)
	if err != nil {
		return err
	}
	q := tlsQuery
	for round := range b.rounds {
		b.progress.say("one address: %v over TLS, round %d of %d", q, round+1, b.rounds)
		for _, d := range turned(doors, round) {
			used := d.cpu()
			l, err := q.send("redis-benchmark", d.port, b.requests, "--tls", "--cacert", cert)
			if err != nil {
				return fmt.Errorf("%v over TLS: %w", d.way, err)
			}
			b.report.addWay(q.id, d.way, l.perSecond)
			if d.way != direct {
				b.report.addWay(q.id+".cpu", d.way, float64((d.cpu()-used).Nanoseconds())/1000/float64(q.count(b.requests)))
			}
		}
	}
	return nil
}

// openTLS opens the ways to a master that has a port for TLS.
func (b *bench) openTLS(bed *testbed.Bed) (doors []*door, cert string, err error) {
	cert, key, err := testbed.Certificate(bed.Dir)
	if err != nil {
		return nil, "", err
	}
	files := []string{"tls-cert-file " + cert, "tls-key-file " + key, "tls-ca-cert-file " + cert, "tls-auth-clients no"}
	port := bed.Port()
	r, err := bed.Redis("redis", testbed.RedisOptions{Lines: append(files, "tls-port "+strconv.Itoa(port))})
	if err != nil {
		return nil, "", err
	}
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{fmt.Sprintf("sentinel monitor mm %s %d 1", r.Host, r.Port)}})
	if err != nil {
		return nil, "", err
	}
	for _, w := range []way{direct, viaHAProxy, viaOurs} {
		if !b.wants(w) {
			continue
		}
		d := &door{way: w, port: port}
		if w != direct {
			d.port = bed.Port()
			argv, err := tlsCommand(bed, w, d, port, cert, key, r, s)
			if err != nil {
				b.report.noteWay(w, err.Error())
				continue
			}
			if d.Process, err = bed.Program(fmt.Sprintf("door%d", w), argv...); err != nil {
				return nil, "", err
			}
		}
		doors = append(doors, d)
	}
	for _, d := range doors {
		err := testbed.Until(startPatience, func() error {
			return exec.Command("redis-cli", "-p", strconv.Itoa(d.port), "--tls", "--cacert", cert, "-e", "SET", "key", "value").Run()
		})
		if err != nil {
			return nil, "", fmt.Errorf("%v over TLS: %w", d.way, err)
		}
	}
	return doors, cert, nil
}

// tlsCommand is the command of what stands between.
func tlsCommand(bed *testbed.Bed, w way, d *door, master int, cert, key string, r *testbed.Redis, s *testbed.Sentinel) ([]string, error) {
	if w == viaOurs {
		return []string{bed.Programs.Ours, "proxy", "--tls-listen", d.addr(), "--master", "mm", "--sentinel", s.Addr(),
			"--map", r.Addr(), "127.0.0.1:" + strconv.Itoa(master), "--tls-master", "yes",
			"--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", cert, "--tls-auth-clients", "no"}, nil
	}
	program, err := exec.LookPath("haproxy")
	if err != nil {
		return nil, fmt.Errorf("no haproxy")
	}
	// It wants both in one file.
	both := filepath.Join(bed.Dir, "both.pem")
	var text []byte
	for _, f := range []string{cert, key} {
		part, err := os.ReadFile(f)
		if err != nil {
			return nil, err
		}
		text = append(text, part...)
	}
	file := filepath.Join(bed.Dir, "haproxy-tls.cfg")
	lines := []string{"defaults", "mode tcp", "timeout connect 4s", "timeout client 330s", "timeout server 330s", "listen redis",
		"bind " + d.addr() + " ssl crt " + both, fmt.Sprintf("server redis 127.0.0.1:%d ssl verify required ca-file %s", master, cert)}
	if err := os.WriteFile(both, text, 0o600); err != nil {
		return nil, err
	}
	return []string{program, "-db", "-f", file}, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644)
}
