package netns

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// routedMTU is that of a cloud network. Large packets also keep the router's CPU use low.
	routedMTU = 9000
	// queueLength is how many packets can be in transit between two hosts. It exceeds any TCP window.
	queueLength = 4096
)

// Quality describes the path between two hosts of a routed network. The zero value is a perfect one.
type Quality struct {
	RoundTrip time.Duration
	Loss      float64 // the share of packets that is dropped in each direction, from 0 to 1
	// BitsPerSecond limits what each host sends on all such paths together, or is 0.
	BitsPerSecond float64
}

// NewRouted is New for hosts whose packets to each other pass through a router in the test program,
// because not every kernel has netem. The test program still reaches each host without delay or loss.
func NewRouted(hosts int) (*Network, error) {
	n, err := New(hosts)
	if err != nil {
		return n, err
	}
	n.quality = map[[2]*Host]Quality{}
	for _, h := range n.Hosts {
		err = n.route(h)
		if err != nil {
			return n, err
		}
	}
	return n, nil
}

// SetQuality changes the paths between two lists of hosts, in both directions.
func (n *Network) SetQuality(a, b []*Host, q Quality) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, one := range a {
		for _, other := range b {
			n.quality[[2]*Host{one, other}] = q
			n.quality[[2]*Host{other, one}] = q
		}
	}
}

// Unplug disconnects a host permanently from its sockets' peers, without a packet, as a power cut does.
func (n *Network) Unplug(h *Host) error {
	h.tunnel.Swap(nil).Close()
	h.cable.Close()
	h.shell.Wait()
	return n.setup([]string{"link del v" + h.name, "netns del " + h.name})
}

// Replug gives an unplugged host of a routed network a new network stack, with the same address.
func (n *Network) Replug(h *Host) error {
	err := n.connect(h)
	if err != nil {
		return err
	}
	return n.route(h)
}

// route sends the host's packets for the other hosts to the router.
func (n *Network) route(h *Host) error {
	var tunnel *os.File
	var openErr error
	err := h.Within(func() { tunnel, openErr = openTunnel() })
	if err != nil || openErr != nil {
		return errors.Join(err, openErr)
	}
	h.tunnel.Store(tunnel)
	go n.forward(h, tunnel)
	return n.setup([]string{
		fmt.Sprintf("-n %s link set router mtu %d txqueuelen %d up", h.name, routedMTU, queueLength),
		// The test program's address is in the other half of the subnet.
		fmt.Sprintf("-n %s route add %s/25 dev router src %s", h.name, n.address(0), h.IP),
	})
}

func openTunnel() (*os.File, error) {
	request, err := unix.NewIfreq("router")
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
	if err != nil {
		unix.Close(fd)
		return nil, fmt.Errorf("create a tun device: %w", err)
	}
	return os.NewFile(uintptr(fd), "router"), nil
}

type packet struct {
	data []byte
	due  time.Time
}

// forward routes a host's packets until its tunnel is closed.
func (n *Network) forward(from *Host, tunnel *os.File) {
	const lastDestinationByte = 19 // of the IPv4 header
	queues := make([]chan packet, len(n.Hosts))
	for k, to := range n.Hosts {
		queues[k] = make(chan packet, queueLength)
		defer close(queues[k])
		go to.deliver(queues[k])
	}
	buffer := make([]byte, routedMTU)
	var busyUntil time.Time // the host's link is sending earlier packets
	for {
		size, err := tunnel.Read(buffer)
		if err != nil {
			return
		}
		isIPv4 := buffer[0]>>4 == 4
		k := int(buffer[lastDestinationByte]) - 1
		if !isIPv4 || k < 0 || k >= len(queues) {
			continue
		}
		q := n.qualityOf([2]*Host{from, n.Hosts[k]})
		sent := time.Now()
		if q.BitsPerSecond > 0 {
			sent = sent.Add(max(0, busyUntil.Sub(sent)) + time.Duration(float64(8*size)/q.BitsPerSecond*float64(time.Second)))
			busyUntil = sent
		}
		if rand.Float64() >= q.Loss {
			queues[k] <- packet{bytes.Clone(buffer[:size]), sent.Add(q.RoundTrip / 2)}
		}
	}
}

func (n *Network) qualityOf(path [2]*Host) Quality {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.gone[path] {
		return Quality{Loss: 1}
	}
	return n.quality[path]
}

func (h *Host) deliver(queue <-chan packet) {
	for p := range queue {
		time.Sleep(time.Until(p.due))
		_, _ = h.tunnel.Load().Write(p.data) // an unplugged host loses the packet
	}
}
