// Package manual tests the manual against real servers. The tests read their
// commands, configuration blocks and ACL rules from the Markdown pages, so a
// page that stops working fails a test. They substitute addresses, ports and
// paths, and add only the settings that a test machine needs.
package manual
