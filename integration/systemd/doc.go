// Package systemd gives tests hosts that run a real systemd and sshd, with gosentinel installed as
// its packages do it. It needs root. The test package must be a sibling of this one, and use [Main].
package systemd
