// Package status has the types in which a Sentinel reports its state, with their JSON and text
// forms: overviews, explanations, findings and outage reports.
//
// Package sentinel fills them in. The HTTP API, the metrics and the command line read them, and
// need not import the core. JSON keys and codes are part of the API. Give a new field the tag
// `json:"-"` unless it is meant to be published.
package status
