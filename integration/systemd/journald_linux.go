package systemd

// StartJournald replaces the log files and the journalctl script with the real journald and journalctl.
// It applies to the services that start afterwards, until the host shuts down.
func (h *Host) StartJournald() {
	// The kernel's log and audit settings belong to this machine, so journald must not use them.
	h.Write("var/tmp/journald.conf", "[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\n", 0o644)
	h.Write("var/tmp/systemd-journald.service", "[Service]\nType=notify\nExecStart=/lib/systemd/systemd-journald\n"+
		"RestrictAddressFamilies=AF_UNIX\nStandardOutput=null\n", 0o644)
	h.Write("var/tmp/journalctl", read(h.site.t, "/usr/bin/journalctl"), 0o755)
	h.Run("cd /var/tmp && mv journald.conf /etc/systemd && mv systemd-journald.service /var/units && mv journalctl /usr/bin && " +
		"rm /var/units/service.d/log.conf && systemctl daemon-reload && systemctl start systemd-journald")
}
