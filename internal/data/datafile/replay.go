package datafile

import (
	"bufio"
	"fmt"
	"io"
)

// Replay converts the commands of an append-only file into a replication stream.
type Replay struct {
	// Rename is as in Reader.
	Rename func(name []byte) string
	// RepairPersist puts an HPEXPIREAT into the far future before each HPERSIST. Redis 8.8 otherwise
	// drops a field whose former expiry time has passed since.
	RepairPersist bool
}

// Write leaves out the annotations, which a replica rejects. It returns the size of the stream.
func (r Replay) Write(out io.Writer, commands *io.SectionReader) (int64, error) {
	e := editor{out: bufio.NewWriterSize(out, bufferBytes), source: commands}
	in := newInput(io.NewSectionReader(commands, 0, commands.Size()))
	for in.offset < commands.Size() && in.err == nil && e.err == nil {
		r.convert(in, &e)
		if in.offset-e.copied >= bufferBytes {
			e.keepUpTo(in.offset)
		}
	}
	if in.err != nil {
		return 0, in.err
	}
	e.keepUpTo(in.offset)
	if e.err != nil {
		return 0, e.err
	}
	return e.written, e.out.Flush()
}

// convert reads one annotation or command.
func (r Replay) convert(in *input, e *editor) {
	start := in.offset
	if in.next() == '#' {
		in.line()
		e.replace(start, in.offset, "")
		return
	}
	words := in.decimal()
	nameStart := in.offset
	in.expect("$")
	size := in.decimal()
	name := in.take(int(min(size, bufferBytes)))
	isPersist, standard := isNamed(name, "hpersist"), ""
	isAboutSlots := words <= maxSlotWords && (isNamed(name, "trimslots") || isNamed(name, "cluster"))
	if r.Rename != nil && in.err == nil {
		standard = r.Rename(name)
	}
	in.skip(size - uint64(len(name)))
	in.expect("\r\n")
	nameEnd, keyEnd := in.offset, in.offset
	var args []string
	for k := uint64(1); k < words && in.err == nil; k++ {
		in.expect("$")
		size := in.decimal()
		if isAboutSlots {
			args = append(args, string(in.take(int(min(size, maxSlotWordBytes)))))
			size -= min(size, maxSlotWordBytes)
		}
		in.skip(size)
		in.expect("\r\n")
		if k == 1 {
			keyEnd = in.offset
		}
	}
	if args != nil {
		command, isKnown := standaloneForm(args)
		if isKnown {
			e.replace(start, in.offset, command)
			return
		}
	}
	if r.RepairPersist && (isPersist || isNamed([]byte(standard), "hpersist")) {
		const yearThreeThousand = "32503680000000"
		e.replace(start, start, fmt.Sprintf("*%d\r\n%s", words+1, bulk("HPEXPIREAT")))
		e.copy(nameEnd, keyEnd)
		e.replace(start, start, bulk(yearThreeThousand))
		e.copy(keyEnd, in.offset)
	}
	if standard != "" {
		e.replace(nameStart, nameEnd, bulk(standard))
	}
}

func bulk(word string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(word), word) }

// editor copies a file with some ranges replaced, in constant memory. After an error it does nothing.
type editor struct {
	out             *bufio.Writer
	source          io.ReaderAt
	copied, written int64
	err             error
}

func (e *editor) copy(from, to int64) {
	if e.err != nil {
		return
	}
	var n int64
	n, e.err = e.out.ReadFrom(io.NewSectionReader(e.source, from, to-from))
	e.written += n
}

func (e *editor) keepUpTo(offset int64) {
	e.copy(e.copied, offset)
	e.copied = offset
}

func (e *editor) replace(from, to int64, text string) {
	e.keepUpTo(from)
	n, _ := e.out.WriteString(text) // Flush returns the error
	e.written += int64(n)
	e.copied = to
}
