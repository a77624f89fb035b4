package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/e2e/checks"
)

const module = "github.com/hanse-mesh/hanse/"

// changedFiles returns the files that differ between two commits, and the first of them. Without the second, the files
// of the working tree count, also untracked ones. Without the first, the change is the uncommitted one, or else the
// last commit.
func changedFiles(root, since, until string) (string, []string, error) {
	if since == "" && until == "" {
		_, files, err := changedFiles(root, "HEAD", "")
		if err != nil || len(files) > 0 {
			return "HEAD", files, err
		}
	}
	since = cmp.Or(since, cmp.Or(until, "HEAD")+"~")
	// A renamed file must count under both of its names.
	diff := []string{"diff", "-z", "--name-only", "--no-renames", "--end-of-options", since}
	commands := [][]string{append(diff, "--"), {"ls-files", "-z", "--others", "--exclude-standard"}}
	if until != "" {
		commands = [][]string{append(diff, until, "--")}
	}
	var files []string
	for _, arguments := range commands {
		names, err := output(root, exec.Command("git", arguments...))
		if err != nil {
			return "", nil, err
		}
		files = append(files, strings.FieldsFunc(names, func(r rune) bool { return r == 0 })...)
	}
	return since, files, nil
}

// readTree describes the packages of the working tree.
func readTree(root string) (checks.Tree, error) {
	tree := checks.Tree{Packages: map[string]checks.Package{}}
	tagged, err := list(root, "linux", "-tags=e2e,e2ekube", "./...")
	if err != nil {
		return tree, err
	}
	plain, err := list(root, "linux", "./...")
	if err != nil {
		return tree, err
	}
	for dir, p := range tagged {
		var embeds []string
		for _, pattern := range p.EmbedPatterns {
			embeds = append(embeds, path.Join(dir, strings.TrimPrefix(pattern, "all:")))
		}
		tree.Packages[dir] = checks.Package{
			Imports:     directories(p.Imports),
			TestImports: directories(slices.Concat(p.TestImports, p.XTestImports)),
			Embeds:      embeds,
			Tested:      len(plain[dir].TestGoFiles)+len(plain[dir].XTestGoFiles) > 0,
		}
	}
	for _, system := range []string{"darwin", "windows"} {
		cli, err := list(root, system, "-deps", "./cmd/hanse")
		if err != nil {
			return tree, err
		}
		for dir := range cli {
			tree.CLI = append(tree.CLI, dir)
		}
	}
	return tree, nil
}

// listed is a package in the output of "go list".
type listed struct {
	ImportPath                         string
	Imports, TestImports, XTestImports []string
	TestGoFiles, XTestGoFiles          []string
	EmbedPatterns                      []string
}

// list returns this module's packages among those that "go list" finds, by directory. A package that does not compile
// is no error here: the plan's commands report it.
func list(root, system string, arguments ...string) (map[string]listed, error) {
	const fields = "-json=ImportPath,Imports,TestImports,XTestImports,TestGoFiles,XTestGoFiles,EmbedPatterns"
	cmd := exec.Command(cmp.Or(os.Getenv("GO"), "go"), append([]string{"list", "-e", fields}, arguments...)...)
	cmd.Env = append(os.Environ(), "GOOS="+system)
	text, err := output(root, cmd)
	if err != nil {
		return nil, err
	}
	packages := map[string]listed{}
	for decoder := json.NewDecoder(strings.NewReader(text)); decoder.More(); {
		var p listed
		if err := decoder.Decode(&p); err != nil {
			return nil, fmt.Errorf("the output of go list: %w", err)
		}
		if dir, ok := strings.CutPrefix(p.ImportPath, module); ok {
			packages[dir] = p
		}
	}
	return packages, nil
}

func directories(importPaths []string) []string {
	var dirs []string
	for _, importPath := range importPaths {
		dirs = append(dirs, strings.TrimPrefix(importPath, module))
	}
	return dirs
}

func output(dir string, cmd *exec.Cmd) (string, error) {
	var complaint strings.Builder
	cmd.Dir = dir
	cmd.Stderr = &complaint
	text, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return string(text), nil
}
