package survey

import (
	"context"
	"fmt"
	"strconv"

	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel/status"
)

// History gives the reports of one Sentinel, the newest first: of all masters if
// master is "", and limit of them at most. An original has none and says so.
//
// Rule: O-34.
func (a *Asker) History(ctx context.Context, address, master string, limit int) ([]status.Report, error) {
	command := []string{"SENTINEL", "HISTORY"}
	if master != "" {
		command = append(command, master)
	}
	reply, err := a.Ask(ctx, address, append(command, "LIMIT", strconv.Itoa(limit), "JSON")...)
	if err != nil {
		return nil, err
	}
	list, _ := reply.([]any)
	reports := make([]status.Report, len(list))
	for i, text := range list {
		text, _ := text.(string)
		if err := escape.Unmarshal([]byte(text), &reports[i]); err != nil {
			return nil, fmt.Errorf("%s: cannot decode a history report: %w", address, err)
		}
	}
	return reports, nil
}

// Report returns the report with an ID from the Sentinel that recorded it.
//
// Rule: O-34.
func (a *Asker) Report(ctx context.Context, address, id string) (*status.Report, error) {
	reply, err := a.Ask(ctx, address, "SENTINEL", "HISTORY", "ID", id, "JSON")
	if err != nil {
		return nil, err
	}
	text, _ := reply.(string)
	var report status.Report
	if err := escape.Unmarshal([]byte(text), &report); err != nil {
		return nil, fmt.Errorf("%s: cannot decode a history report: %w", address, err)
	}
	return &report, nil
}
