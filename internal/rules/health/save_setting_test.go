package health

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

func saveReply(setting string) resp.Value {
	return resp.Value{Kind: resp.Array, Elems: []resp.Value{resp.Str("save"), resp.Str(setting)}}
}

func TestSaveSettingReply(t *testing.T) {
	for name, c := range map[string]struct {
		reply                  resp.Value
		isOff, saves, isDenied bool
	}{
		"snapshots": {reply: saveReply("3600 1"), saves: true},
		"none":      {reply: saveReply(""), isOff: true},
		"refused":   {reply: resp.Value{Kind: resp.Error, Str: "NOPERM"}, isDenied: true},
	} {
		var s SaveSetting[int]
		s.Query(time.Second, 1)
		require.True(t, s.IsAwaited(1), name)
		require.Equal(t, c.isOff, s.Reply(c.reply), name)
		require.Equal(t, SaveSetting[int]{IsDenied: c.isDenied, SavesSnapshots: c.saves, queriedAt: time.Second}, s, name)
	}
}

func TestSaveSettingIsDue(t *testing.T) {
	for name, c := range map[string]struct {
		SaveSetting[int]
		isDue bool // after 61 s, on connection 2
	}{
		"never queried":   {SaveSetting[int]{}, true},
		"a recent reply":  {SaveSetting[int]{queriedAt: 2 * time.Second}, false},
		"an old reply":    {SaveSetting[int]{queriedAt: time.Second}, true},
		"a pending reply": {SaveSetting[int]{queriedAt: time.Minute, queriedOn: 2}, false},
		"a lost reply":    {SaveSetting[int]{queriedAt: time.Minute, queriedOn: 1}, true},
	} {
		require.Equal(t, c.isDue, c.IsDue(61*time.Second, 2), name)
	}
}
