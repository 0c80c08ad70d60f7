// Package logtest captures log output so that tests can compare it line by line.
package logtest
