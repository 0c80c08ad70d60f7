package main

import (
	"bytes"
	"net"
	"sync/atomic"
)

// relay forwards all connections to a master, and can drop the traffic of its replicas as a
// failing network would. Unlike a firewall rule, it needs no privileges.
type relay struct {
	net.Listener
	master  string
	stalled atomic.Bool
}

func startRelay(addr, master string) (*relay, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	r := &relay{Listener: listener, master: master}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.serve(client)
		}
	}()
	return r, nil
}

func (r *relay) serve(client net.Conn) {
	server, err := net.Dial("tcp", r.master)
	if err != nil {
		client.Close()
		return
	}
	var replica atomic.Bool
	forward := func(from, to net.Conn) {
		defer to.Close()
		for buf := make([]byte, 32<<10); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			if from == client && bytes.Contains(buf[:n], []byte("REPLCONF")) {
				replica.Store(true)
			}
			if replica.Load() && r.stalled.Load() {
				continue
			}
			if _, err := to.Write(buf[:n]); err != nil {
				return
			}
		}
	}
	go forward(client, server)
	forward(server, client)
}
