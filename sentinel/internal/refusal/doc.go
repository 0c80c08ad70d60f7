// Package refusal has the reasons for which the core rejects a request or postpones an action, and
// their wording. The core tests a Reason for nil or compares it with a constant, and never reads its
// text. A message can therefore be reworded without changing a decision.
package refusal
