package diagnose

import "time"

// BadHello describes a hello that was dropped or that showed a wrong clock. The arguments of its
// constructors must be safe to print.
type BadHello struct {
	code  Code
	cause string
	at    time.Duration
}

// UnsignedHello is a hello that lacks a required signature.
func UnsignedHello(sender string) BadHello {
	return BadHello{code: CodeUnsigned, cause: "unsigned hello from " + sender}
}

// ForgedHello is a hello whose signature does not verify.
func ForgedHello(sender, reason string) BadHello {
	return BadHello{code: CodeForged, cause: "hello with an invalid signature from " + sender + ": " + reason}
}

// MistimedHello is a correctly signed hello whose time is far from this Sentinel's clock.
//
// Rule: G-97.
func MistimedHello(sender, reason string) BadHello {
	return BadHello{code: CodeClock, cause: "hello from " + sender + ": " + reason}
}

// ForeignHello is a hello from an unknown Sentinel that announces a different master.
//
// Rule: G-63.
func ForeignHello(runID, address, master string) BadHello {
	return BadHello{code: CodeStranger, cause: "rejected unknown Sentinel " + ShortID(runID) + " " + address + ", which announces " + master + " as the master"}
}

// BadHellos has the latest BadHello of each kind for one master.
type BadHellos []BadHello

// Note records a hello that has just been received.
func (b *BadHellos) Note(hello BadHello, now time.Duration) {
	hello.at = now
	for k := range *b {
		if (*b)[k].code == hello.code {
			(*b)[k] = hello
			return
		}
	}
	*b = append(*b, hello)
}

func (s *Snapshot) findBadHellos(found *List) {
	for _, hello := range s.BadHellos {
		switch {
		case s.Now-hello.at >= s.helloWindow():
		case hello.code != CodeClock:
			found.Add(hello.code, s.Master.Subject, "%s", hello.cause)
		case s.LeadsFamily: // all shards have the same peers
			found.Add(hello.code, s.Master.Subject, "%s", hello.cause).Advise("Check that the clocks of both hosts are synchronized")
		}
	}
}
