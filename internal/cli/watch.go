package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/term"

	"gosentinel/internal/survey"
)

const (
	refresh = time.Second            // how often a watched deployment is asked
	settle  = 100 * time.Millisecond // what comes after an event is waited for as long
)

// What the terminal is told: to use its other screen and hide the cursor, and back.
const (
	enterScreen = "\x1b[?1049h\x1b[?25l"
	leaveScreen = "\x1b[?25h\x1b[?1049l"
)

// watch keeps the status up to date: on a screen if there is a terminal, else by a line
// for each change.
//
// Rule: O-65.
func (s *session) watch(ctx context.Context, masters []string) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	pictures := s.pictures(ctx, masters)
	in, ok := s.cmd.InOrStdin().(*os.File)
	if !ok || s.world.width(s.cmd) == 0 || !term.IsTerminal(int(in.Fd())) {
		return s.printChanges(pictures)
	}
	before, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return fmt.Errorf("cannot switch the terminal to raw mode: %w", err)
	}
	out := s.cmd.OutOrStdout()
	fmt.Fprint(out, enterScreen)
	defer func() {
		fmt.Fprint(out, leaveScreen)
		_ = term.Restore(int(in.Fd()), before) // there is nowhere to report an error
	}()
	return s.keepScreen(ctx, out, pictures, keysOf(in))
}

// seen is a picture, or why there is none.
type seen struct {
	picture *picture
	err     error
}

// pictures looks each second and soon after each event, until ctx ends.
func (s *session) pictures(ctx context.Context, masters []string) <-chan seen {
	out, stirred := make(chan seen), make(chan struct{}, 1)
	go s.stir(ctx, stirred)
	go func() {
		defer close(out)
		for {
			p, err := s.lookWithProxies(ctx, masters)
			select {
			case out <- seen{p, err}:
			case <-ctx.Done():
				return
			}
			if !pause(ctx, stirred) {
				return
			}
		}
	}()
	return out
}

// stir tells of events, of however many at once.
func (s *session) stir(ctx context.Context, stirred chan<- struct{}) {
	for ctx.Err() == nil {
		_ = s.Listen(ctx, s.first, func() {}, func(survey.Event) {
			select {
			case stirred <- struct{}{}:
			default:
			}
		}) // the next look says what is wrong
		select {
		case <-time.After(rest):
		case <-ctx.Done():
		}
	}
}

// pause waits for the next look; it is false if there is none.
func pause(ctx context.Context, stirred <-chan struct{}) bool {
	next := time.NewTimer(refresh)
	defer next.Stop()
	select {
	case <-next.C:
	case <-stirred:
		next.Reset(settle)
		select {
		case <-next.C:
		case <-ctx.Done():
		}
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// printChanges prints a line and the diagnosis for each master that has changed, at first for all.
func (s *session) printChanges(pictures <-chan seen) error {
	known := map[string]string{}
	paint, failed := s.painter(), ""
	paint.headers = false
	for now := range pictures {
		if now.err != nil {
			if text := now.err.Error(); text != failed {
				failed = text
				s.cmd.PrintErrln(text)
			}
			continue
		}
		failed = ""
		t := mastersTable(now.picture.Masters)
		for i, l := range t.lines {
			m := &now.picture.Masters[i]
			state := fmt.Sprint(m.word(), m.Address, m.Epoch, m.Verdict, m.Disagree, m.problemCodes())
			if known[m.Name] == state {
				continue
			}
			known[m.Name] = state
			at := s.form.clock(time.UnixMilli(int64(now.picture.At)), "15:04:05.000")
			row := paint.lay(&table{names: t.names, lines: []line{l}, spare: t.spare})
			if _, err := fmt.Fprintln(s.cmd.OutOrStdout(), at+"  "+row[0]); err != nil {
				return err
			}
			if err := s.printNotes(s.cmd.OutOrStdout(), now.picture.diagnosisNotes([]standing{*m})); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepScreen draws until the user quits or ctx ends.
func (s *session) keepScreen(ctx context.Context, out io.Writer, pictures <-chan seen, keys <-chan string) error {
	view := screen{paint: s.painter(), withOptions: s.withOptions, clock: func(p *picture) string { return s.form.clock(time.UnixMilli(int64(p.At)), "15:04:05") }}
	resized := time.NewTicker(refresh / 4)
	defer resized.Stop()
	for {
		width, height := sizeOf(out)
		view.paint.width = width
		if _, err := io.WriteString(out, view.frame(height)); err != nil {
			return err
		}
		select {
		case now, more := <-pictures:
			if !more {
				return nil
			}
			view.take(now)
			if view.text != "" {
				view.text = s.explanation(ctx, view.chosen())
			}
		case key, more := <-keys:
			if !more {
				return errors.New("the terminal was closed")
			}
			switch view.press(key) {
			case leave:
				return nil
			case explain:
				view.text = s.explanation(ctx, view.chosen())
			}
		case <-resized.C:
		}
	}
}

func sizeOf(out io.Writer) (width, height int) {
	if file, ok := out.(*os.File); ok {
		if w, h, err := term.GetSize(int(file.Fd())); err == nil {
			return w, h
		}
	}
	return 80, 24
}

// explanation is the text of one master, or why there is none.
func (s *session) explanation(ctx context.Context, master string) string {
	one := s.Sentinel(ctx, s.first, survey.Query{Masters: []string{master}, Explain: true})
	if m := one.Master(master); m != nil && m.Explanation != nil {
		return m.Explanation.Text()
	}
	if one.Err != nil {
		return one.Err.Error()
	}
	return s.first + " does not monitor " + master
}

// keysOf reads keys: a character, or the name of one that is more. The goroutine ends
// with the process, as a read of a terminal cannot be called off.
func keysOf(in io.Reader) <-chan string {
	keys := make(chan string)
	go func() {
		defer close(keys)
		room := make([]byte, 64)
		for {
			n, err := in.Read(room)
			if err != nil {
				return
			}
			for _, key := range split(string(room[:n])) {
				keys <- key
			}
		}
	}()
	return keys
}
