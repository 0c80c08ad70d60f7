// Package bootstrap is `gosentinel init`. It writes the certificates, passwords and configuration
// files of a group, and uses no network. docs/spec/deployment.md has the rules.
package bootstrap
