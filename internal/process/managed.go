package process

import "os"

// ManagedByVariable names the tool that manages a node or an agent in Kubernetes. Remedies depend on it, because
// the tools refuse each other's clusters. Without it, the tool is 'hanse cluster join'.
const (
	ManagedByVariable = "MANAGED_BY"
	ManagedByInstall  = "install"
	managedByHelm     = "Helm"
)

// Installed reports whether 'hanse install' manages this process.
func Installed() bool { return os.Getenv(ManagedByVariable) == ManagedByInstall }

// Installer returns the quoted command that restores the objects of this process's Kubernetes cluster.
func Installer() string {
	switch os.Getenv(ManagedByVariable) {
	case ManagedByInstall:
		return "'hanse install'"
	case managedByHelm:
		return "'helm upgrade'"
	default:
		return "'hanse cluster join'"
	}
}
