package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"

	"gosentinel/internal/testkit/tier"
)

// declaredTiers returns the tiers in which each test of a source file runs. fallback is the tier
// of a test that declares none. The source is read from path if text is nil.
func declaredTiers(path string, text any, fallback tier.Tier) (map[string][]tier.Tier, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, path, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	tests := map[string][]tier.Tier{}
	for _, declaration := range file.Decls {
		name, tiers, unused := "", []tier.Tier(nil), tierCalls(declaration)
		if function, ok := declaration.(*ast.FuncDecl); ok && isTest(function) {
			name = function.Name.Name
			tiers, unused = tiersOf(function, fallback)
		}
		// Such a call would skip its test in one tier without adding it to another.
		if len(unused) > 0 {
			return nil, fmt.Errorf("%s: cannot tell which tier this call selects; see internal/testkit/tier/doc.go", positions.Position(unused[0].Pos()))
		}
		if name != "" {
			tests[name] = tiers
		}
	}
	return tests, nil
}

// isTest includes fuzz tests, whose seed corpus `go test` runs, and examples.
func isTest(function *ast.FuncDecl) bool {
	name := function.Name.Name
	if function.Recv != nil || name == "TestMain" {
		return false
	}
	return strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz") || strings.HasPrefix(name, "Example")
}

// tiersOf also returns the calls of package tier that it cannot interpret.
func tiersOf(test *ast.FuncDecl, fallback tier.Tier) (tiers []tier.Tier, unused []*ast.CallExpr) {
	markers := map[string][]tier.Tier{
		"Quick": {tier.QuickTier}, "Slow": {tier.SlowTier}, "Gate": {tier.GateTier}, "Nightly": {tier.NightlyTier}, "OnRequest": nil,
	}
	constants := map[string]tier.Tier{"SlowTier": tier.SlowTier, "GateTier": tier.GateTier, "NightlyTier": tier.NightlyTier}

	own, further := []tier.Tier{fallback}, []tier.Tier(nil)
	for _, call := range tierCalls(test) {
		name := tierName(call.Fun)
		marked, isMarker := markers[name]
		if isMarker && isFirstStatement(test, call) {
			own = marked
			continue
		}
		if name == "Includes" {
			if included, ok := constants[tierName(call.Args[1])]; ok {
				further = append(further, included)
				continue
			}
		}
		unused = append(unused, call)
	}
	return slices.Concat(own, further), unused
}

func isFirstStatement(function *ast.FuncDecl, call *ast.CallExpr) bool {
	statement, ok := function.Body.List[0].(*ast.ExprStmt)
	return ok && statement.X == call
}

func tierCalls(root ast.Node) (calls []*ast.CallExpr) {
	for node := range ast.Preorder(root) {
		call, ok := node.(*ast.CallExpr)
		if ok && tierName(call.Fun) != "" && tierName(call.Fun) != "NotApplicable" { // that one selects no tier
			calls = append(calls, call)
		}
	}
	return calls
}

// tierName returns Name for the expression tier.Name, and otherwise "".
func tierName(expression ast.Expr) string {
	selector, ok := expression.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	qualifier, ok := selector.X.(*ast.Ident)
	if !ok || qualifier.Name != "tier" {
		return ""
	}
	return selector.Sel.Name
}
