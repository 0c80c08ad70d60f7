package production

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// bucket is a local directory that stands in for the store.
const bucket = "/var/lib/bucket"

// uploadAfterBackups installs the guide's drop-in, and leaves files such as those of a backup in progress.
func (h *host) uploadAfterBackups(name string) {
	t := h.site.t
	fixture.Needs(t, exec.Command("/usr/bin/rclone", "version").Run() == nil, "rclone")
	dropIn := regexp.MustCompile(`(?s)\[Service\].*?\n\n`).FindString(read(t, "../../docs/guides/backup.md"))
	const before = "[Service]\nStateDirectory=bucket\nExecStartPost=sh -c 'cd /var/lib/gosentinel-backup/%i && " +
		"mkdir .gosentinel-partial-1 && echo | tee .gosentinel-partial-1/shard-1.rdb .gosentinel-partial-2'\n"
	h.Write("var/enabled/gosentinel-backup@"+name+".service.d/override.conf", before+strings.ReplaceAll(dropIn, ":s3:my-bucket", bucket), 0o644)
	h.run("touch /etc/gosentinel/rclone.env && systemctl daemon-reload")
}

// Rule: M-47, M-88.
func TestOffSiteCopyOfACluster(t *testing.T) {
	tier.Nightly(t)
	s := newShop(t, fixture.Programs)
	s.writer.Stop()
	h := s.members[0]
	h.uploadAfterBackups("shop")
	for range 3 {
		h.run(dailyBackup)
	}
	require.Len(t, strings.Fields(h.run(listSets)), 3)
	s.run(s.commands("Keep fewer backups")...)
	h.run(dailyBackup)
	require.Len(t, strings.Fields(h.run(listSets)), 2)

	require.NotContains(t, h.run("find "+bucket), "partial")
	copies := strings.Fields(h.run("ls -d " + bucket + "/*/*"))
	require.Len(t, copies, 4)
	h.run("rm " + copies[0] + "/manifest.json") // as in the copies of the recipe of 0.7.0
	for _, input := range []string{copies[3], copies[0] + "/shard-*.rdb"} {
		for shard := 1; shard <= 3; shard++ {
			s.cli(s.masterOf(shard), 7000+shard, "FLUSHALL")
		}
		h.run("gosentinel restore shop " + input + " --yes")
		require.NoError(t, s.writer.Verify(patience))
	}
}

// The chart's upload container gets the same files, so its arguments run here too.
func TestOffSiteCopyOfAGroup(t *testing.T) {
	tier.Nightly(t)
	s := newGroup(t)
	s.writer.Stop()
	h := s.hosts[0]
	h.uploadAfterBackups("mymaster")
	h.run("systemctl start gosentinel-backup@mymaster")
	args := regexp.MustCompile(`args: \[(copy.*)\]`).FindStringSubmatch(read(t, "../../docs/guides/backup.md"))[1]
	h.script("set -f", "rclone "+strings.NewReplacer(",", "", "/backups", "/var/lib/gosentinel-backup/mymaster", ":s3:my-bucket", bucket).Replace(args))

	copies := strings.Fields(h.run("find " + bucket + " -type f"))
	require.Len(t, copies, 2)
	for _, file := range copies {
		require.Equal(t, "OK\n", s.run(h.admin("6380", "WIPEDB")))
		h.run("gosentinel restore mymaster " + file + " --yes")
		require.NoError(t, s.writer.Verify(patience))
	}
}
