package refusal

// Reason says why something cannot be done. A nil Reason means that it can.
//
// A reason without values is a constant, so returning it allocates nothing. A trace's snapshot does
// not know the types of this package behind an interface, so the core stores only constants or text.
type Reason interface {
	String() string
}

// Text returns the wording of r, or "" if r is nil.
func Text(r Reason) string {
	if r == nil {
		return ""
	}
	return r.String()
}

// Quoted is a reason that a server or another package has already worded.
type Quoted string

func (r Quoted) String() string { return string(r) }

// Quote returns text as a Reason, or nil if it is empty.
func Quote(text string) Reason {
	if text == "" {
		return nil
	}
	return Quoted(text)
}
