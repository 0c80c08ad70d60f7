// Package transfer tests backup, restore and import on real servers.
package transfer
