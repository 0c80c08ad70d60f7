// Package acl holds a Sentinel's users: their rules, passwords, selectors and permissions, their text
// forms for replies and files, and the log of refusals. It is pure and not safe for concurrent use, so
// the owner of a Users (the listener) must lock it. Checks (User.Check, Users.Authenticate, ...) only
// read; SetUser, DelUser, Load and the other changes write.
package acl
