// Package versions checks that gosentinel loads the files of each server in the
// test matrix, and that the server's Sentinel starts again from the rewritten files.
package versions
