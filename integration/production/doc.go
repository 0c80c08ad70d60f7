// Package production follows docs/guides/hosts.md on hosts that run the shipped units under
// systemd, each in its own network, mount, PID and cgroup namespaces.
package production
