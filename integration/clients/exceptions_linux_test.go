package clients

import (
	"regexp"
	"slices"
)

// exception excuses a symptom that TestTableWithPeer has shown with the server's own Sentinel too.
type exception struct {
	applications string // a regular expression
	paths        []path
	events       []event
	symptom      symptom
	detail       string // a regular expression for the symptom's text, which begins with the job's name
	peer         string // the server, event and output of that run
}

var exceptions = []exception{}

func isExcused(application string, p path, e event, s symptom, detail string) bool {
	return slices.ContainsFunc(exceptions, func(x exception) bool {
		isCell := matches("^("+x.applications+")$", application) && slices.Contains(x.paths, p) && slices.Contains(x.events, e)
		return isCell && x.symptom == s && matches(x.detail, detail)
	})
}

func matches(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }
