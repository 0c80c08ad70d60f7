package timeline

import (
	"cmp"
	"time"
)

// Limits bound a journal. If Bytes is 0, it is a quarter of the disk.
type Limits struct {
	Age   time.Duration
	Bytes int64
}

// MaxPeriods bounds the directories of a journal. At the server's default of 64 MB for a rewrite, they hold 128 GB.
const MaxPeriods = 2000

// Kept describes the files of a period.
type Kept struct {
	Age time.Duration // since its end
	// Bytes leaves out the files that the server or a later period has too.
	Bytes int64
}

// Disk describes the server's file system and its needs.
type Disk struct {
	Free, Total int64
	// Memory and Snapshot are the size of the data now, and that of the largest base file.
	Memory, Snapshot int64
	// Input is the size of the largest period, which a restore copies.
	Input int64
	// InUse says that a command is reading the journal, and is using the space that was reserved for it.
	InUse bool
}

// Reserve is the space that the journal leaves free.
func (d Disk) Reserve() int64 {
	// The server keeps appending until the next check and the deletion have finished.
	const appendShare, minAppendRoom = 10, 32 << 20
	// A restore also stores a backup, and the server's copy before its rewrite.
	const restoreCopies = 2
	rewrite := max(d.Memory, d.Snapshot)
	reserve := rewrite + max(d.Total/appendShare, minAppendRoom)
	if d.InUse {
		return reserve
	}
	return reserve + d.Input + restoreCopies*d.Snapshot
}

// Cause is the limit for which periods are deleted.
type Cause string

// The causes complete "limited by".
const (
	ByAge   Cause = "age"
	BySize  Cause = "journal-size"
	BySpace Cause = "free disk space"
	ByCount Cause = "the number of rewrites"
)

// Expire returns how many of the oldest periods must be deleted, and the cause for the last of them.
//
// Rule: M-84.
func Expire(kept []Kept, limits Limits, disk Disk) (count int, cause Cause) {
	const defaultShare = 4 // the data, its backups and the system need the rest
	var used int64
	for _, k := range kept {
		used += k.Bytes
	}
	for _, oldest := range kept {
		switch {
		case oldest.Age > limits.Age:
			cause = ByAge
		case len(kept)-count > MaxPeriods:
			cause = ByCount
		case used == 0:
			return count, cause // only the server's own files are left
		case used > cmp.Or(limits.Bytes, disk.Total/defaultShare):
			cause = BySize
		case disk.Free < disk.Reserve():
			cause = BySpace
		default:
			return count, cause
		}
		count++
		used -= oldest.Bytes
		disk.Free += oldest.Bytes
	}
	return count, cause
}
