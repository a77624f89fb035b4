package image

import (
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"path"
	"runtime"
)

// ErrNoLibraries means that this machine lacks the shared libraries of a program, as macOS does for every Linux program.
var ErrNoLibraries = errors.New("this machine lacks its Linux libraries")

// platform has Go's and Debian's names of an architecture, and the path of its dynamic linker.
type platform struct{ architecture, triplet, linker string }

var platforms = map[elf.Machine]platform{
	elf.EM_X86_64:  {"amd64", "x86_64-linux-gnu", "/lib64/ld-linux-x86-64.so.2"},
	elf.EM_AARCH64: {"arm64", "aarch64-linux-gnu", "/lib/ld-linux-aarch64.so.1"},
}

// platformOf returns the platform of a program and the libraries that it names; neither for a script.
func platformOf(program string) (platform, []string) {
	f, err := elf.Open(program)
	if err != nil {
		return platform{}, nil
	}
	defer func() { _ = f.Close() }()
	names, _ := f.ImportedLibraries()
	return platforms[f.Machine], names
}

// addCrossLibraries adds the libraries of a program for another architecture, by their paths in the image. They are those of Debian's cross toolchain.
func addCrossLibraries(needed map[string]string, program string) error {
	p, names := platformOf(program)
	if p.architecture == "" || p.architecture == runtime.GOARCH {
		return nil
	}
	for _, name := range names {
		dir := path.Join("/usr", p.triplet, "lib")
		source := path.Join(dir, name)
		if _, err := os.Stat(source); err != nil {
			return fmt.Errorf("%s: %w (on Debian and Ubuntu, install the package libc6-%s-cross)", program, ErrNoLibraries, p.architecture)
		}
		needed[path.Join("/lib", p.triplet, name)], needed[p.linker] = source, path.Join(dir, path.Base(p.linker))
		if err := addCrossLibraries(needed, source); err != nil {
			return err
		}
	}
	return nil
}
