package trace

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"reflect"
	"sync"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"gosentinel/conf"
	"gosentinel/internal/sys/platform"
	"gosentinel/sentinel"
)

// Header is the first frame of a trace. Its fields are stored by position, so
// new ones go at the end.
type Header struct {
	Format  int
	Version string // of the program that recorded
	Segment int    // 0 for the first file of a process, 1 for the next
	Why     string // why this file was begun
	Seed    uint64
	At      sentinel.Stamp // when the core was made, or the state taken
	Boot    codec.Raw      // a conf.State without secrets; unused if there is a State
	Secrets []string       // their masks
	State   []byte         // nil: the records go on from the making of the core
	Build   string         // thisBuild of the recorder; empty up to release 6768c3b
}

// thisBuild identifies the running executable, or is empty if that cannot be
// read. The version does not: every plain `go build` reports the same one.
var thisBuild = sync.OnceValue(func() string {
	f, err := os.Open(platform.Executable()) // still this executable after a package upgrade
	if err != nil {
		return ""
	}
	defer f.Close()
	sum := crc32.New(castagnoli)
	size, err := io.Copy(sum, f)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%08x-%d", sum.Sum32(), size)
})

// sameBuild reports whether the running executable wrote the trace. Only then
// does a different result prove a fault.
func (h *Header) sameBuild() bool { return h.Build != "" && h.Build == thisBuild() }

func readHeader(f *frameReader) (h Header, err error) {
	body, err := f.next()
	if err == io.EOF {
		err = ErrCut
	}
	if err != nil {
		return h, err
	}
	var version struct{ Format int } // all headers begin so
	d := newDecoder(nil)
	d.open(body)
	d.get(&version)
	if d.err == nil && version.Format != format && version.Format != format2 {
		return h, fmt.Errorf("%w: %d; this program opens formats %d and %d, so use the version that recorded it",
			ErrFormat, version.Format, format2, format)
	}
	d.open(body)
	d.get(&h)
	if d.err != nil {
		return h, fmt.Errorf("%w: %v", ErrCorrupt, d.err)
	}
	return h, nil
}

// namedHandle writes structs as maps, so that the fields of conf.State can be
// added and reordered without changing the meaning of older traces.
var namedHandle = func() *codec.MsgpackHandle {
	h := &codec.MsgpackHandle{WriteExt: true}
	h.MapType = reflect.TypeFor[map[string]any]()
	return h
}()

// encodeNamed encodes a configuration struct, for which encoding cannot fail.
func encodeNamed(v any) (b []byte) {
	codec.NewEncoderBytes(&b, namedHandle).MustEncode(v)
	return b
}

// boot decodes the boot configuration into v, by field name.
func (h *Header) boot(v any) error {
	named := []byte(h.Boot)
	if isArray(named) {
		var released any = &boot5{}
		if h.Format == format2 {
			released = &boot2{}
		}
		if err := codec.NewDecoderBytes(named, handle).Decode(released); err != nil {
			return err
		}
		named = encodeNamed(released)
	}
	return codec.NewDecoderBytes(named, namedHandle).Decode(v)
}

// isArray reports whether b begins with a msgpack array.
func isArray(b []byte) bool { return len(b) > 0 && (b[0]&0xf0 == 0x90 || b[0] == 0xdc || b[0] == 0xdd) }

// newCore creates the core in the state in which the file begins.
func (h *Header) newCore() (c *sentinel.Core, err error) {
	defer func() {
		if reason := recover(); reason != nil {
			c, err = nil, fmt.Errorf("the core cannot be created from the recorded state: %v", reason)
		}
	}()
	if h.State != nil {
		return restoreState(h.State)
	}
	var boot conf.State
	if err := h.boot(&boot); err != nil || !putSecrets(&boot, h.Secrets) {
		return nil, fmt.Errorf("the recorded configuration cannot be loaded: %w", cmp.Or(err, errSecrets))
	}
	return sentinel.New(h.At, boot, h.Seed)
}
