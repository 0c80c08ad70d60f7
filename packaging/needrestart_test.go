package packaging

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const needrestartFile = "/etc/needrestart/conf.d/gosentinel.conf"

// The script loads the file and matches units as needrestart does.
//
// Rule: M-134.
func TestNeedrestartSkipsEveryUnit(t *testing.T) {
	needs(t, "perl")
	const script = `use strict; my %nrconf = (override_rc => {qr(^dbus) => 0});
		eval do { local(@ARGV, $/) = shift; <> }; die $@ if $@;
		for my $unit (@ARGV) { print "$unit\n" unless grep { $unit =~ /$_/ && !$nrconf{override_rc}{$_} } keys %{$nrconf{override_rc}} }`
	args := []string{"perl", "-we", script, "files/needrestart.conf", "dbus.service", "redis-server.service", "gosentinel-exporter.service"}
	units, err := filepath.Glob("../deploy/systemd/gosentinel*.service")
	require.NoError(t, err)
	require.NotEmpty(t, units)
	for _, unit := range units {
		args = append(args, strings.Replace(filepath.Base(unit), "@", "@my.group", 1))
	}
	require.Equal(t, []string{"redis-server.service", "gosentinel-exporter.service"}, strings.Fields(output(t, args...)))
}
