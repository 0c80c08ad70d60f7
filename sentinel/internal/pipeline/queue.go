package pipeline

// Queue holds commands, oldest first. Replies arrive in that order, except that a command that waited for the disk can
// be overtaken. A search from the head is therefore short, even on a connection that thousands of masters share, and
// the queue is built for removals there. The zero value is empty.
type Queue[T any] struct {
	list []T
	head int // the entries before it have been removed
}

// Len returns the number of commands.
func (q *Queue[T]) Len() int { return len(q.list) - q.head }

// All returns the commands, oldest first. The slice shares the queue's memory, and is valid until the queue changes.
func (q *Queue[T]) All() []T { return q.list[q.head:] }

// Clear removes all commands.
func (q *Queue[T]) Clear() {
	clear(q.list)
	q.list, q.head = q.list[:0], 0
}

// Push adds a command.
func (q *Queue[T]) Push(command T) {
	// Reuse the space before head instead of growing, if that frees more than half of the list.
	if len(q.list) == cap(q.list) && q.head > len(q.list)/2 {
		n := copy(q.list, q.list[q.head:])
		clear(q.list[n:])
		q.list, q.head = q.list[:n], 0
	}
	q.list = append(q.list, command)
}

// Remove removes and returns the command that has index k in All.
func (q *Queue[T]) Remove(k int) T {
	all := q.All()
	command := all[k]
	// Close the gap by moving the few entries before it, not the many after it.
	copy(all[1:k+1], all[:k])
	clear(all[:1])
	if q.head++; q.head == len(q.list) {
		q.list, q.head = q.list[:0], 0
	}
	return command
}
