// Package supervised interprets what a supervisor reports about its server in SENTINEL REGISTER.
package supervised
