package disk

// Problem is why the state is not saved. The zero value means that it is.
type Problem struct {
	// Error is the operating system's text for the last write, if that has failed.
	Error string
	// IsStalled means that the write in progress has exceeded StallAfter.
	IsStalled bool
}

// Exists reports whether there is a problem.
func (p Problem) Exists() bool { return p != Problem{} }

// HasFailed reports whether the last write has failed.
func (p Problem) HasFailed() bool { return p.Error != "" }

// String describes the problem, or returns "". An error says more than a stall, so it takes precedence.
func (p Problem) String() string {
	if p.IsStalled && !p.HasFailed() {
		return "a write has stalled for more than a second"
	}
	return p.Error
}
