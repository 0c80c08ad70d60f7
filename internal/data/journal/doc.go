// Package journal keeps a server's replaced append-only files by hard link, and reads them up to a
// second. Package timeline makes its decisions.
package journal
