// Package fakesentinel scripts a group of Sentinels for quick tests of operators' commands.
// The Sentinels listen on Unix sockets, reply from tables, and record the commands that
// would change something.
package fakesentinel
