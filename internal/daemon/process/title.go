package process

import (
	"bytes"
	"os"
	"strconv"
	"strings"
	"unsafe"
)

// TitleArea is the memory from which ps(1) reads the command line: the arguments and the
// environment as the kernel placed them. Go keeps its own copy of the environment, and
// TakeTitleArea copies the arguments, so the area can be overwritten.
type TitleArea []byte

// TakeTitleArea locates the area and copies os.Args out of it. Call it before anything retains
// part of os.Args. It returns nil if the memory layout is unexpected.
func TakeTitleArea() TitleArea {
	if len(os.Args) == 0 || os.Args[0] == "" {
		return nil
	}
	start := unsafe.StringData(os.Args[0])
	address := uintptr(unsafe.Pointer(start))
	size := 0
	for i, arg := range os.Args {
		if arg != "" && uintptr(unsafe.Pointer(unsafe.StringData(arg))) != address+uintptr(size) {
			return nil
		}
		size += len(arg) + 1
		os.Args[i] = strings.Clone(arg)
	}
	at := processAddresses()
	if at.argStart != address || at.argEnd != at.argStart+uintptr(size) {
		return nil
	}
	if at.envStart == at.argEnd && at.envEnd > at.envStart {
		size += int(at.envEnd - at.envStart)
	}
	return unsafe.Slice(start, size)
}

// addresses are those of the arguments and the environment of the process.
type addresses struct{ argStart, argEnd, envStart, envEnd uintptr }

// processAddresses asks the kernel; all are 0 if it does not say.
func processAddresses() addresses {
	data, err := os.ReadFile("/proc/self/stat")
	if err != nil {
		return addresses{}
	}
	// The second field is a name in parentheses, which may hold anything; the
	// addresses are fields 48 to 51.
	_, rest, _ := bytes.Cut(data[bytes.LastIndexByte(data, ')')+1:], []byte(" "))
	fields := strings.Fields(string(rest))
	if len(fields) < 49 {
		return addresses{}
	}
	var at [4]uintptr
	for i := range at {
		n, err := strconv.ParseUint(fields[45+i], 10, 64)
		if err != nil {
			return addresses{}
		}
		at[i] = uintptr(n)
	}
	return addresses{at[0], at[1], at[2], at[3]}
}

// Set changes the title that ps(1) shows, truncating it to fit.
//
// Rule: C-68.
func (a TitleArea) Set(title string) {
	if len(a) == 0 || title == "" {
		return
	}
	clear(a)
	copy(a[:len(a)-1], title)
}

// SetCommandName sets the command name of the process. A child started through /proc/self/exe
// would otherwise be named "exe".
func SetCommandName(name string) {
	_ = os.WriteFile("/proc/self/comm", []byte(name), 0)
}
