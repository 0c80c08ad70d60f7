package conformance

import (
	"errors"
	"sync"
)

// switchover is the change of master in a round. A nil switchover never begins.
type switchover struct {
	arrivals     sync.WaitGroup // sessions that have not reached their random step
	began, ended chan struct{}
}

func isDone(signal chan struct{}) bool {
	select {
	case <-signal:
		return true
	default:
		return false
	}
}

func (w *switchover) begun() bool { return w != nil && isDone(w.began) }

func (w *switchover) over() bool { return w != nil && isDone(w.ended) }

// wait returns when no switchover is in progress.
func (w *switchover) wait() {
	if w.begun() {
		<-w.ended
	}
}

// step is a point at which the switchover may begin. Half of the sessions then wait until it has
// ended, so that their state spans it. The others continue, so that it meets requests in flight.
func (s *session) step() {
	if s.untilPause--; s.untilPause != 0 {
		return
	}
	s.switchover.arrivals.Done()
	s.note("--- the switchover begins")
	if <-s.switchover.began; s.seed%2 == 0 {
		<-s.switchover.ended
		s.note("--- the switchover has ended")
	}
}

// play runs a number of episodes, and more until the switchover is well over.
func (s *session) play(count int) {
	if s.switchover != nil {
		s.untilPause = 1 + s.rng.IntN(3*count)
		defer func() {
			if s.untilPause > 0 { // the session has failed
				s.switchover.arrivals.Done()
			}
		}()
		// A slow switchover must not let the data and the run time grow without limit.
		for i := 0; !isDone(s.switchover.ended) && (s.untilPause > 0 || i < 20*count); i++ {
			s.playEpisode()
		}
		s.switchover.wait()
		count /= 2
	}
	for range count {
		s.playEpisode()
	}
}

// playRound runs sessions concurrently. change, which may be nil, performs the switchover.
func playRound(sessions []*session, change func() error) error {
	errs := make([]error, len(sessions)+1)
	var running sync.WaitGroup
	var w *switchover
	if change != nil {
		w = &switchover{began: make(chan struct{}), ended: make(chan struct{})}
		w.arrivals.Add(len(sessions))
		running.Go(func() {
			w.arrivals.Wait()
			close(w.began)
			errs[len(sessions)] = change()
			close(w.ended)
		})
	}
	for i, s := range sessions {
		s.switchover = w
		running.Go(func() { errs[i] = s.check(func() { s.play(*episodeCount) }) })
	}
	running.Wait()
	return errors.Join(errs...)
}
