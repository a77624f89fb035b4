// Command plan prints what package checks decides, for the Makefile and .ci/run. It runs in the repository's root.
//
//	plan check SINCE UNTIL   the commands of "make check", and as comments what it leaves out; both may be empty
//	plan stage NAME          the suites' commands in a stage of CI
//	plan long ONLY           the commands of "make test-long"
//	plan suite TARGET        the script that prepares a suite
//	plan raced               the packages that CI tests with the race detector
//	plan help                the suites' descriptions
package main

import (
	"fmt"
	"os"

	"github.com/hanse-mesh/hanse/e2e/checks"
)

func main() {
	lines, err := run(os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	for _, line := range lines {
		fmt.Println(line)
	}
}

func run(args []string) ([]string, error) {
	is := func(command string, arguments int) bool { return len(args) == arguments+1 && args[0] == command }
	switch {
	case is("check", 2):
		return check(args[1], args[2])
	case is("stage", 1):
		return checks.Stage(args[1])
	case is("long", 1):
		return checks.Long(args[1])
	case is("suite", 1):
		return checks.Script(args[1])
	case is("raced", 0):
		return raced()
	case is("help", 0):
		return checks.Help(), nil
	default:
		return nil, fmt.Errorf("unknown arguments %q: see 'go doc ./e2e/checks/plan'", args)
	}
}

func check(since, until string) ([]string, error) {
	since, files, err := changedFiles(".", since, until)
	if err != nil {
		return nil, err
	}
	tree, err := readTree(".")
	if err != nil {
		return nil, err
	}
	plan := checks.Select(tree, files)
	lines := append([]string{fmt.Sprintf("# Files changed since %s: %d", since, len(files))}, plan.Commands...)
	for _, note := range plan.Notes {
		lines = append(lines, "# "+note)
	}
	return lines, nil
}

func raced() ([]string, error) {
	tree, err := readTree(".")
	if err != nil {
		return nil, err
	}
	var packages []string
	for _, dir := range tree.Raced() {
		packages = append(packages, "./"+dir)
	}
	return packages, nil
}
