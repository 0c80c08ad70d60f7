package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func TestNextLifetimeIsUncheckedAfterAPossibleRestart(t *testing.T) {
	old := replication.Info{RunID: "a", Role: replication.Master, Uptime: time.Hour, ReplID2: replication.NoReplID}
	young, promoted, empty := old, old, old
	young.Uptime = youngProcess
	promoted.Uptime, promoted.ReplID2 = youngProcess, "earlier"
	empty.Empty = true
	neverLinked := replication.Info{RunID: "a", Role: replication.Replica, Uptime: time.Hour, LinkDown: -time.Second}
	for name, c := range map[string]struct {
		previous, saved       string
		info                  replication.Info
		isMaster, hasSwitched bool
		isUnchecked           bool
	}{
		"an old process":         {info: old},
		"a young process":        {info: young, isUnchecked: true},
		"a changed run ID":       {previous: "b", info: old, isUnchecked: true},
		"the saved master":       {saved: "a", info: young, isMaster: true},
		"not the saved master":   {saved: "b", info: old, isMaster: true, isUnchecked: true},
		"never linked":           {info: neverLinked, isUnchecked: true},
		"an empty stray master":  {info: empty, isUnchecked: true},
		"an empty master":        {info: empty, isMaster: true},
		"an announced promotion": {info: promoted, isMaster: true, hasSwitched: true},
		"no announcement":        {info: promoted, isMaster: true, isUnchecked: true},
	} {
		previous := Lifetime{RunID: c.previous}
		got := previous.Next(&Sighting{At: 2 * time.Hour, Info: &c.info, History: &History{RunID: c.saved}, IsMaster: c.isMaster, HasSwitched: c.hasSwitched})
		startedAt := 2*time.Hour - c.info.Uptime
		require.Equal(t, Lifetime{RunID: "a", StartedAt: startedAt, SeenAt: 2 * time.Hour, ServingSince: startedAt, Unchecked: c.isUnchecked}, got, name)
	}
}

func TestLifetimeOriginAfterAnInfo(t *testing.T) {
	for name, c := range map[string]struct {
		info        replication.Info
		pending     int
		isUnchecked bool
		origin      Origin // if it then reports the master role
	}{
		"it stays a master":       {info: replication.Info{Role: replication.Master, ReplID: "own"}, isUnchecked: true, origin: Restart},
		"an unseen replica phase": {info: replication.Info{Role: replication.Master, ReplID: "new", ReplID2: "own"}, isUnchecked: true, origin: Promotion},
		"it is in sync":           {info: replication.Info{Role: replication.Replica, ReplID: "group", LinkUp: true}, origin: Promotion},
		"it has other data":       {info: replication.Info{Role: replication.Replica, ReplID: "other", LinkUp: true}, isUnchecked: true, origin: Promotion},
		"a restart is pending":    {info: replication.Info{Role: replication.Replica, ReplID: "group", LinkUp: true}, pending: 1, isUnchecked: true, origin: Promotion},
	} {
		h := History{Branches: []Branch{{ID: "group"}}, Pending: c.pending}
		l := Lifetime{Unchecked: true, replID: "own"}
		l.Observe(&Sighting{Info: &c.info, History: &h})
		require.Equal(t, c.isUnchecked, l.Unchecked, name)
		require.Equal(t, c.origin, l.Origin(&replication.Info{Role: replication.Master}, &h), name)
	}
	require.Equal(t, SameProcess, new(Lifetime).Origin(&replication.Info{RunID: "a"}, &History{RunID: "a"}))
}

func TestWaitedForTheMaster(t *testing.T) {
	master := Lifetime{StartedAt: time.Minute}
	for name, c := range map[string]struct {
		startedAt        time.Duration
		info             replication.Info
		isOutage, waited bool
	}{
		"no outage was seen":     {},
		"during an outage":       {isOutage: true, waited: true},
		"detached by a peer":     {info: replication.Info{Role: replication.Replica, MasterHost: "127.0.0.1"}, waited: true},
		"within the same second": {startedAt: time.Minute - time.Second + 1, isOutage: true},
	} {
		l := Lifetime{StartedAt: c.startedAt}
		l.Observe(&Sighting{Info: &c.info, History: &History{}, IsOutage: c.isOutage})
		require.Equal(t, c.waited, l.WaitedFor(&master, &c.info), name)
	}
}

func TestOnlyTheMasterLowersProgress(t *testing.T) {
	for name, c := range map[string]struct {
		replID       string
		offset, want int64
		isMaster     bool
	}{
		"a higher offset":    {"group", 200, 200, false},
		"a lower offset":     {"group", 50, 100, false},
		"the master's lower": {"group", 50, 50, true},
		"other data":         {"other", 200, 100, true},
	} {
		p := Progress{Offset: 100}
		p.Observe(&replication.Info{Role: replication.Master, ReplID: c.replID, MasterOffset: c.offset}, "group", c.isMaster, time.Second)
		require.Equal(t, c.want, p.Offset, name)
	}
}
