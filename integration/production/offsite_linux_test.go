package production

import (
	"fmt"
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

// provideBucket lets the unit write to bucket, and leaves files such as those of a backup in progress.
func (h *host) provideBucket(name, more string) {
	fixture.Needs(h.site.t, exec.Command("/usr/bin/rclone", "version").Run() == nil, "rclone")
	const dropIn = "[Service]\nStateDirectory=bucket\nExecStart=sh -c 'cd /var/lib/gosentinel-backup/%i && " +
		"mkdir .gosentinel-partial-1 && echo | tee .gosentinel-partial-1/shard-1.rdb .gosentinel-partial-2'\n"
	h.Write("var/enabled/gosentinel-backup@"+name+".service.d/override.conf", dropIn+more, 0o644)
	h.run("systemctl daemon-reload")
}

// uploadCommands returns those of the guide, with a directory on the host in place of S3.
func (s *site) uploadCommands(name string) (commands []string) {
	local := strings.NewReplacer("mymaster", name, ":s3:my-bucket", "store:"+bucket,
		"example-secret", "local", "RCLONE_S3_SECRET_ACCESS_KEY", "RCLONE_CONFIG_STORE_TYPE")
	for _, command := range s.commands("Copy the backups off site") {
		commands = append(commands, local.Replace(command))
	}
	return commands
}

// awaitLastBackup waits until the metric of a group or cluster matches a pattern.
func (s *site) awaitLastBackup(h *host, name, pattern string) {
	scrape := fmt.Sprintf(`cd %s/clients; curl -sS --noproxy '*' --cacert ca.crt -u "viewer:$(cat viewer.pass)" https://%s:16381/metrics | grep ^gosentinel_last_backup`, name, h.IP)
	want := regexp.MustCompile(`^gosentinel_last_backup_timestamp_seconds\{name="` + name + `"\} ` + pattern + `\n$`)
	fixture.Until(s.t, patience, func() error {
		series, err := s.try(scrape)
		if !want.MatchString(series) {
			return fmt.Errorf("the metric is %q: %v", series, err)
		}
		return nil
	})
}

const someTime = `1\.\d+e\+09`

// Rule: M-46.
func TestReplacementHostUploadsItsBackups(t *testing.T) {
	tier.Gate(t)
	s := newGroup(t)
	s.writer.Stop()
	first, added := s.hosts[0], s.hosts[3]
	s.awaitLastBackup(first, "mymaster", "0")
	first.run("systemctl start gosentinel-backup@mymaster")
	s.awaitLastBackup(first, "mymaster", someTime)

	// The store is not writable yet, so no backup is good.
	commands := s.uploadCommands("mymaster")
	last := len(commands) - 1
	require.NotContains(t, s.run(commands[:last]...), "restart")
	_, err := s.try(commands[last])
	require.Error(t, err)
	require.Contains(t, first.run("cat /var/log/gosentinel-backup.log"), "rclone cannot upload it")
	s.awaitLastBackup(first, "mymaster", "0")

	s.run("gosentinel init mymaster --add "+added.IP, "gosentinel apply mymaster")
	added.provideBucket("mymaster", "")
	added.run("systemctl start gosentinel-backup@mymaster")
	require.Len(t, strings.Fields(added.run("find "+bucket+" -type f")), 1)
	s.awaitLastBackup(first, "mymaster", someTime)
	first.run("gosentinel failover mymaster --yes")
	s.awaitLastBackup(first, "mymaster", someTime)
}

// Rule: M-46, M-47, M-88.
func TestOffSiteCopyOfACluster(t *testing.T) {
	tier.Nightly(t)
	s := newShop(t, fixture.Programs)
	s.writer.Stop()
	h := s.members[0]
	h.provideBucket("shop", "")
	s.run(s.uploadCommands("shop")...)
	for range 2 {
		h.run(dailyBackup)
	}
	s.awaitLastBackup(h, "shop", someTime)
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

// An operator's own drop-in uploads without UPLOAD_TO. The chart's upload container gets the same files, so its arguments run here too.
func TestOffSiteCopyOfAGroup(t *testing.T) {
	tier.Nightly(t)
	s := newGroup(t)
	s.writer.Stop()
	h := s.hosts[0]
	h.provideBucket("mymaster", "ExecStartPost=rclone copy --exclude=.gosentinel-partial-** /var/lib/gosentinel-backup/%i "+bucket+"/%H\n")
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
