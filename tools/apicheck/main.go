package main

import (
	"fmt"
	"os"

	"golang.org/x/tools/txtar"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: apicheck SOURCE-TREE > api.txtar")
		os.Exit(2)
	}
	a, err := baseline(os.Args[1])
	if err == nil {
		_, err = os.Stdout.Write(txtar.Format(a))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}
