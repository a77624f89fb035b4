package site

// The files of an agent's data folder.
const (
	MemberFile     = "member.json"
	AgentKeyFile   = "agent.key"
	AgentChainFile = "agent.crt"
	// NextKeyFile and NextChainFile are there while the agent replaces its key.
	NextKeyFile   = "agent-next.key"
	NextChainFile = "agent-next.crt"
	SiteCAName    = "ca"
	SiteKeyFile   = "site.key"
	SiteFolder    = "site"
	EpochFile     = "epoch"
	// AuthoritiesFile has the CAs by which the agent believes federation nodes.
	AuthoritiesFile = "authorities.json"
	// BackupFile describes the last backup.
	BackupFile = "backup.json"
)
