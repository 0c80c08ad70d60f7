// Package page is what a browser gets from a Sentinel: one page, made of the files
// in assets (ours) and libraries (as npm has them), which are part of the program.
// There is no build step: the files are served as they lie here, and the browser
// finds the libraries by an import map.
//
// The page asks the API for all that it shows, and changes nothing. Its modules:
//
//	store.mjs     the masters, and the polling that keeps them current
//	session.mjs   the age of the data, and the sign-in screens
//	feed.mjs      the latest events
//	states.mjs    how a master does, as shape, colour and word; order and groups
//	format.mjs    times, durations, sizes
//	parts.mjs     small things that all others are made of
//	app.mjs       routes, keys, head, and what stands where
//	fleet.mjs     the list of masters, the search, and the map with a cell for each
//	master.mjs    one master: verdict, reasons, settings, events, history
//	lanes.mjs     a failover drawn over time
//	diagnosis.mjs     the problems of one master
//	servers.mjs       the table of its servers
//	connectivity.mjs  what each Sentinel sees
//
// Rule: O-50.
package page
