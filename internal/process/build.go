package process

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"regexp"
	"runtime/debug"
	"strings"
)

// DevVersion begins the version of a program into which none was linked: a pre-release of the next release. The Helm chart has the same version.
const DevVersion = "0.6.0-dev"

// Version is this program's version, which main sets before anything else happens. IsRelease is true if the version was set when the program was
// linked, as for releases.
var (
	Version   = DevVersion
	IsRelease bool
	ownBuild  = Build{Version: DevVersion}
)

// stamp is the commit as TIME-REVISION[+dirty], if deploy/scripts/stamp.sh has linked it in.
var stamp string

// SetVersion sets Version, IsRelease and OwnBuild from the version that was linked in, and from the records of the build.
func SetVersion(version string) {
	info, _ := debug.ReadBuildInfo()
	ownBuild = buildOf(version, stamp, cmp.Or(info, &debug.BuildInfo{}), fingerprint)
	Version, IsRelease = ownBuild.Version, version != DevVersion
}

// OwnBuild returns this program's Build.
func OwnBuild() Build { return ownBuild }

// Build is a program's version and the source that it was built from, as far as that is recorded.
type Build struct {
	Version string
	// Revision is the commit; Modified is true if there were uncommitted changes.
	Revision string
	Modified bool
}

// commitPattern matches a stamp, and the end of the version that Go gives to a commit without a tag.
var commitPattern = regexp.MustCompile(`([0-9]{14})-([0-9a-f]{12,})(\+dirty)?$`)

// buildOf returns the version that was linked in or tagged, or else DevVersion with the commit. Where no commit identifies the source, the binary's
// fingerprint follows, so that different builds have different versions. These are valid as SemVer, image tags and label values.
func buildOf(version, stamp string, info *debug.BuildInfo, fingerprint func() string) Build {
	b, module := Build{Version: DevVersion}, info.Main.Version
	if m := commitPattern.FindStringSubmatch(cmp.Or(stamp, vcsStamp(info), module)); m != nil {
		b = Build{Version: DevVersion + "." + m[1] + "-" + m[2][:12], Revision: m[2], Modified: m[3] != ""}
	}
	switch {
	case version != DevVersion:
		b.Version = version
	case strings.HasPrefix(module, "v") && !commitPattern.MatchString(module) && !b.Modified:
		b.Version = module[1:]
	case b.Modified || b.Revision == "":
		b.Version += ".build-" + fingerprint()
	}
	return b
}

// vcsStamp returns Go's record of a checkout as a stamp; empty if there is none.
func vcsStamp(info *debug.BuildInfo) string {
	vcs := map[string]string{}
	for _, s := range info.Settings {
		vcs[s.Key] = s.Value
	}
	if vcs["vcs.revision"] == "" {
		return ""
	}
	out := strings.NewReplacer("-", "", "T", "", ":", "", "Z", "").Replace(vcs["vcs.time"]) + "-" + vcs["vcs.revision"]
	if vcs["vcs.modified"] == "true" {
		out += "+dirty"
	}
	return out
}

// fingerprint hashes the start of the executable, where Go writes a build ID that depends on all its content.
func fingerprint() string {
	path, _ := os.Executable() // Open then fails too.
	f, err := os.Open(path)
	if err != nil {
		return "unknown"
	}
	defer func() { _ = f.Close() }()
	sum := sha256.New()
	if _, err := io.CopyN(sum, f, 32<<10); err != nil {
		return "unknown"
	}
	return fmt.Sprintf("%.4x", sum.Sum(nil))
}
