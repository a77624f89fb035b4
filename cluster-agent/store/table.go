package store

import (
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

// The names of the files, relative to the data directory.
const (
	MemberFile     = "member.json"
	AgentKeyFile   = "agent.key"
	AgentChainFile = "agent.crt"
	// NextKeyFile and NextChainFile exist while the agent replaces its key.
	NextKeyFile   = "agent-next.key"
	NextChainFile = "agent-next.crt"
	// CAFile has the keys of the site's CA, and SiteKeyFile the key of the agent's certificate from that CA.
	CAFile      = "ca.pem"
	SiteKeyFile = "site.key"
	EpochFile   = "epoch"
	// AuthoritiesFile has the CAs of the federation's nodes, and BundlesFile those of its members.
	AuthoritiesFile = "authorities.json"
	BundlesFile     = "bundles.json"
	// CacheFile has the federation's state, and what the site has derived from it.
	CacheFile = "cache"
	// BackupFile describes the last backup.
	BackupFile = "backup.json"

	TokensFile        = "site/tokens.json"
	EnrolmentsFile    = "site/enrolments.json"
	UnenrolledFile    = "site/unenrolled.json"
	RevokedFile       = "site/revoked.json"
	DeclaredFile      = "site/declared.json"
	RegistrationsFile = "site/registrations.json"
	LostFile          = "site/lost.json"
	ProtocolsFile     = "site/protocols.json"

	// PairFile has what one of a VM site's two agents knows of the other, to which PairKeyFile authenticates it.
	PairFile    = "standby.json"
	PairKeyFile = "standby.key"
	// TenureFile has the tenure of the Kubernetes Lease in which the directory was last written.
	TenureFile = "tenure"
)

// The journal has a file for each change that EnrolmentsFile or RegistrationsFile still lacks. Its name consists of
// Journal, the workload and a suffix.
const (
	Journal            = "site/recent/"
	EnrolmentSuffix    = ".json"
	RegistrationSuffix = ".registration"
)

// Class is the durability class of a file, which decides where it is copied. Classes combine into a set with |.
type Class uint8

const (
	// Identity is the agent's membership, credentials and trust bundles.
	Identity Class = 1 << iota
	// Acknowledged is the confirmed writes of operators and machines. Nobody sends them again.
	Acknowledged
	// Cache is optional state, without which the agent still starts. Damage to it fails no copy.
	Cache
	// Role is the agent's place in a pair. Only a backup has it, so that a restored agent knows of the other one.
	Role
	// Local is never copied, so that no copy is mistaken for the agent that holds the lease.
	Local

	// Replicated are the classes that an agent's successor needs.
	Replicated = Identity | Acknowledged | Cache
)

// Row describes a file, or several with the same format.
type Row struct {
	// Name is a pattern for path.Match.
	Name  string
	Class Class
	// Parse checks the format. It is nil for files that the agent does not own, which are never considered damaged.
	Parse func([]byte) error
	// Removable is true if an intact directory can lose the file again.
	Removable bool
}

// Table lists the files of a data directory; the first matching row applies.
//
// A copy is written from top to bottom, and files are removed afterwards from bottom to top, so that a crash leaves
// a usable directory: the next key precedes the present one, and MemberFile marks a complete copy.
var Table = []Row{
	{Name: RevokedFile, Class: Acknowledged, Parse: parseObject},
	{Name: TokensFile, Class: Acknowledged, Parse: parseList},
	{Name: EnrolmentsFile, Class: Acknowledged, Parse: parseList},
	{Name: UnenrolledFile, Class: Acknowledged, Parse: parseList},
	{Name: DeclaredFile, Class: Acknowledged, Parse: parseList},
	{Name: RegistrationsFile, Class: Cache, Parse: parseList},
	{Name: LostFile, Class: Cache, Parse: parseList},
	{Name: ProtocolsFile, Class: Cache, Parse: parseObject},
	{Name: Journal + "*" + EnrolmentSuffix, Class: Acknowledged, Parse: parseObject, Removable: true},
	{Name: Journal + "*" + RegistrationSuffix, Class: Cache, Parse: parseObject, Removable: true},
	// An agent of another release may send further files in these two directories.
	{Name: "site/*", Class: Cache, Removable: true},
	{Name: Journal + "*", Class: Cache, Removable: true},

	{Name: NextKeyFile, Class: Identity, Parse: parseKey, Removable: true},
	{Name: NextChainFile, Class: Identity, Parse: parseChain, Removable: true},
	{Name: AgentKeyFile, Class: Identity, Parse: parseKey},
	{Name: AgentChainFile, Class: Identity, Parse: parseChain},
	{Name: CAFile, Class: Identity, Parse: parseKeyring},
	{Name: SiteKeyFile, Class: Identity, Parse: parseKey},
	{Name: EpochFile, Class: Identity, Parse: parseEpoch},
	{Name: AuthoritiesFile, Class: Identity, Parse: parseObject, Removable: true},
	{Name: BundlesFile, Class: Identity, Parse: parseList},
	{Name: CacheFile, Class: Cache, Parse: parseCache},
	{Name: BackupFile, Class: Cache, Parse: parseObject},
	{Name: MemberFile, Class: Identity, Parse: parseObject},

	{Name: PairFile, Class: Role, Parse: parseObject},
	{Name: PairKeyFile, Class: Local, Parse: parseKey},
	{Name: TenureFile, Class: Local, Parse: parseTime},
}

// Subdirectories are those in which Table has files, parents first.
var Subdirectories = []string{"site/", Journal}

// position returns the index of a file's row, or -1.
func position(name string) int {
	_, temporary := atomicfile.TargetOf(path.Base(name))
	if temporary || !fs.ValidPath(name) {
		return -1
	}
	return slices.IndexFunc(Table, func(r Row) bool {
		matches, _ := path.Match(r.Name, name) // The patterns are valid.
		return matches
	})
}

// RowOf returns a file's row. That of an unknown file has no class.
func RowOf(name string) Row {
	i := position(name)
	if i < 0 {
		return Row{}
	}
	return Table[i]
}

// In reports whether the row has one of the classes.
func (r Row) In(classes Class) bool { return r.Class&classes != 0 }

// Essential reports whether an agent that once had the file must not start without it.
func (r Row) Essential() bool { return r.In(Identity|Acknowledged) && !r.Removable }

// Check returns an error unless data has the format of the named file.
func Check(name string, data []byte) error {
	parse := RowOf(name).Parse
	if parse == nil {
		return nil
	}
	if err := parse(data); err != nil {
		return fmt.Errorf("%s %s: %w", name, corrupt, err)
	}
	return nil
}

func inTableOrder(m Manifest) []string {
	positions := map[string]int{}
	for name := range m {
		positions[name] = position(name)
	}
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int { return positions[a] - positions[b] })
}
