package finding

import "time"

// The findings about certificates, tokens and their backups.
var (
	AgentBackupOutdated = declare(Kind{
		Code: "agent-backup-outdated", Severity: Info, Group: Certificates, Page: "operations/backup-and-restore",
		Reported: true,
		Meaning:  "The last backup of a VM cluster's agent lacks some machines, or its present CA",
		Remedy:   "run 'hanse agent backup' on the agent's machine",
	})
	AgentBackupUnusable = declare(Kind{
		Code: "agent-backup-unusable", Severity: Warning, Group: Certificates, Page: "operations/backup-and-restore",
		Reported: true,
		Meaning:  "The last backup of a VM cluster's agent could no longer restore the cluster",
		Remedy:   "run 'hanse agent backup' on the agent's machine, and repeat that daily",
	})
	AgentFilesDamaged = declare(Kind{
		Code: "agent-files-damaged", Severity: Error, Group: Certificates,
		Page:    "operations/disaster-recovery#repair-an-agents-damaged-files",
		Meaning: "Files of the active agent are missing or damaged",
		Remedy: "with a standby, run 'hanse agent promote' on its machine, which repairs the files (if it is " +
			"stale, stop the active agent and add --force); in Kubernetes, delete the active agent's pod; otherwise " +
			"stop the agent, which writes the files in site/ again, restore any others from a backup, and start it",
	})
	BundleRefused = declare(Kind{
		Code: "bundle-refused", Severity: Error, Group: Certificates,
		Page:     "operations/certificates#rotate-a-clusters-ca",
		Reported: true,
		Meaning:  "A cluster presents a CA that other clusters do not trust",
		Remedy: "if an operator replaced the CA, or its cluster left and rejoined, run 'hanse trust accept " +
			"DOMAIN --fingerprint SHA256' on the agent of each listed cluster; otherwise find out who publishes " +
			"this CA",
		InKubernetes: "if an operator replaced the CA, run 'hanse trust accept DOMAIN --fingerprint SHA256 " +
			"--kube-context CONTEXT' for each listed cluster; otherwise find out who publishes this CA",
		Installed: "if the CA's cluster was rebuilt, run 'hanse install'; if an operator replaced the CA, run " +
			"'hanse trust accept DOMAIN --fingerprint SHA256 --kube-context CONTEXT' for each listed cluster; " +
			"otherwise find out who publishes this CA",
	})
	CAInvalid = declare(Kind{
		Code: "ca-invalid", Severity: Error, Group: Certificates, Page: "operations/disaster-recovery",
		Reported: true,
		Meaning:  "Some peers reject what a cluster's CA signs",
		Remedy:   "follow the advice in the message; 'hanse keys status' shows the cluster's CA",
	})
	CARotation = declare(Kind{
		Code: "ca-rotation", Severity: Warning, Group: Certificates,
		Page:     "operations/certificates#rotate-a-clusters-ca",
		Reported: true,
		Meaning:  "A rotation or renewal of a cluster's CA is held up",
		Remedy: "the present key keeps signing; 'hanse keys status' shows what the rotation or renewal waits " +
			"for",
	})
	CertificateExpired = declare(Kind{
		Code: "certificate-expired", Severity: Error, Group: Certificates,
		Page:    "operations/troubleshooting#certificates-have-expired",
		Meaning: "A certificate has expired",
		Remedy: "check that the process that renews the certificate is running and can reach the issuer, and " +
			"read its log",
	})
	CertificateExpiring = declare(Kind{
		Code: "certificate-expiring", Severity: Warning, Group: Certificates, Page: "operations/certificates",
		Meaning: "A certificate should have been renewed by now",
		Remedy:  "renewal is overdue: check the log of the process that renews the certificate",
	})
	CredentialRefused = declare(Kind{
		Code: "credential-refused", Severity: Info, Group: Certificates, Page: "operations/access-control",
		Meaning: "A node has rejected credentials in the last hour",
		Remedy: "identify the client at that address: it may be a script with an expired credential, or an " +
			"attempt to guess one; 'hanse events --server HOST:PORT' shows details",
	})
	ForeignBundleMissing = declare(Kind{
		Code: "foreign-bundle-missing", Severity: Error, Group: Certificates,
		Page:     "guides/spiffe#federate-with-spire-or-istio",
		Reported: true,
		Meaning:  "A cluster has no valid root of a foreign trust domain",
		Remedy: "fix the bundle endpoint or the ForeignTrustDomain; 'hanse keys status' shows each cluster's " +
			"bundle",
	})
	ForeignBundleOld = declare(Kind{
		Code: "foreign-bundle-old", Severity: Warning, Group: Certificates,
		Page:     "guides/spiffe#federate-with-spire-or-istio",
		Reported: true,
		Meaning:  "A cluster cannot refresh a foreign bundle, and uses the last good one",
		Remedy: "fix the bundle endpoint before the foreign CA rotates; 'hanse keys status' shows each bundle's " +
			"age",
	})
	RevocationKept = declare(Kind{
		Code: "revocation-kept", Severity: Warning, Group: Certificates,
		Page:     "operations/leaked-credentials#revoke-a-workload",
		Reported: true,
		Meaning:  "A cluster no longer lists a revocation that another one still enforces",
		Remedy: "if this persists, upgrade that cluster's agent, or run 'hanse workload revoke CLUSTER/NAME " +
			"--force' again",
	})
	RevocationNotEnforced = declare(Kind{
		Code: "revocation-not-enforced", Severity: Error, Group: Certificates,
		Page:    "operations/leaked-credentials#revoke-a-workload",
		Meaning: "No supported release reports this. The code stays valid for --only",
		Remedy:  "none: every supported release enforces revocations",
	})
	RootKeyOnline = declare(Kind{
		Code: "root-key-online", Severity: Warning, Group: Certificates, Page: "operations/backup-and-restore",
		Meaning: "The machine that runs the command still has the federation's root key",
		Remedy:  "move the file to offline storage, and keep it: restoring a snapshot onto new nodes needs it",
	})
	StandbyStale = declare(Kind{
		Code: "standby-stale", Severity: Warning, Group: Certificates,
		Page:     "operations/production#add-a-standby-agent",
		Reported: true, Grace: 5 * time.Second,
		Meaning: "The standby agent of a VM cluster could not take over",
		Remedy: "start or repair the standby, which then catches up, or run 'hanse agent remove-standby'; if " +
			"the active agent is lost, run 'hanse agent promote --force' on the standby's machine",
	})
	StandbyUnfit = declare(Kind{
		Code: "standby-unfit", Severity: Warning, Group: Certificates,
		Page:     "operations/production#add-a-standby-agent",
		Reported: true, Grace: 5 * time.Second,
		Meaning: "The standby agent of a VM cluster has its files, but would not serve as the active one does",
		Remedy: "give both agents the same settings, synchronized clocks, and access to the nodes and the " +
			"upstream CA",
	})
	TokenExpired = declare(Kind{
		Code: "token-expired", Severity: Info, Group: Certificates, Page: "operations/access-control",
		Meaning: "An operator token has expired",
		Remedy:  "revoke it with 'hanse token revoke ID', and create a new token if one is still needed",
	})
	TokenExpiring = declare(Kind{
		Code: "token-expiring", Severity: Warning, Group: Certificates, Page: "operations/access-control",
		Meaning: "An operator token expires within a week",
		Remedy: "revoke it if it is no longer needed, or replace it before it expires: 'hanse token create " +
			"operator --role ROLE --ttl 720h --independent'",
	})
	TokenOrphaned = declare(Kind{
		Code: "token-orphaned", Severity: Warning, Group: Certificates, Page: "operations/access-control",
		Meaning: "A token is still valid, although its owner is no longer an admin",
		Remedy:  "replace the token where it is still needed, then run 'hanse token revoke --owner OWNER'",
	})
)
