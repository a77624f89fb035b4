package model

import "encoding/json"

// The reasons why a policy object is refused.
const (
	ObjectInvalid      = "Invalid"
	ObjectNotPermitted = "NotPermitted"
	ObjectConflicted   = "Conflicted"
)

// The scopes of a policy object: its own cluster alone, or others too.
const (
	ScopeCluster    = "Cluster"
	ScopeFederation = "Federation"
)

// The limits of the policy objects of one cluster.
const (
	// MaxObjects is their number, MaxNamespaceObjects the number of those in one namespace.
	MaxObjects          = 10_000
	MaxNamespaceObjects = 1_000
	// MaxObjectBytes bounds the JSON of a set of them, MaxNamespaceObjectBytes the specs of one namespace's.
	MaxObjectBytes          = 32 << 20
	MaxNamespaceObjectBytes = 4 << 20
)

// PolicyObject is a policy that a cluster has as a Kubernetes object.
type PolicyObject struct {
	Kind      string `json:"kind"`
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
	// Spec is the spec of the document for which the object stands; the namespace may be left out of it.
	Spec json.RawMessage `json:"spec,omitempty"`
	// Scope is the one with which this spec was accepted before, if any. It outlasts a lost or edited document.
	Scope string `json:"scope,omitempty"`
}

// PolicyObjects are the policy objects of a cluster, as its agent tells the federation.
type PolicyObjects struct {
	Cluster ClusterName    `json:"cluster"`
	Objects []PolicyObject `json:"objects"`
	// Complete are the kinds of which Objects has all that there are: documents of the cluster that none of them stands for are deleted.
	Complete []string `json:"complete,omitempty"`
	// Deleted are objects, without their specs, that were seen to be deleted; their documents are deleted, whatever Complete says.
	Deleted []PolicyObject `json:"deleted,omitempty"`
	// Local asks that AuthorizationPolicies and RateLimits that only the cluster itself enforces need no RoleBinding.
	Local bool `json:"local,omitempty"`
	// Preview asks what an object would do to observed traffic, or its deletion if it has no spec. Nothing is written.
	Preview *PolicyObject `json:"preview,omitempty"`
}

// PolicyObjectsApplied answers PolicyObjects.
type PolicyObjectsApplied struct {
	// Index is the Raft index at which everything that was accepted is as asked for.
	Index uint64 `json:"index"`
	// Results has one for each object, in their order.
	Results []PolicyObjectResult `json:"results"`
	// Left are documents that no object stands for any more, but that the cluster may not delete, each with the reason.
	Left  []string     `json:"left,omitempty"`
	Scope *ObjectScope `json:"scope,omitempty"`
	// Impact has the warnings about PolicyObjects.Preview. Previewed is set with it, and only 0.5.0 reads that.
	Previewed bool     `json:"previewed,omitempty"`
	Impact    []string `json:"impact,omitempty"`
}

// ObjectScope describes the policy objects that a cluster may write.
type ObjectScope struct {
	// Namespaces are those of its RoleBindings; "*" is all.
	Namespaces []string `json:"namespaces,omitempty"`
	// Local is set if PolicyObjects.Local applies to new objects.
	Local bool `json:"local,omitempty"`
	// Frozen are the exceptions from Local: documents that other clusters enforce too, written under a RoleBinding that is gone.
	Frozen []Ref `json:"frozen,omitempty"`
	// Kept are the existing documents to which PolicyObjects.Local applies although Local is not set.
	Kept []Ref `json:"kept,omitempty"`
}

// PolicyObjectResult is the outcome for one object.
type PolicyObjectResult struct {
	// Document is the name of the document for which the object stands.
	Document string `json:"document"`
	// Refused is the reason why the object was refused, such as ObjectInvalid; empty if it was accepted. Message says what to do.
	Refused string `json:"refused,omitempty"`
	Message string `json:"message,omitempty"`
	// Warnings say what looks wrong in an object that was accepted.
	Warnings []string `json:"warnings,omitempty"`
	// Uncovered are those of the warnings that name requests to which a policy does not apply.
	Uncovered []string `json:"uncovered,omitempty"`
	// Index is the Raft index of the document's last change; 0 if the object was refused.
	Index uint64 `json:"index,omitempty"`
	// Clusters are those whose Envoys have to follow; none are all.
	Clusters []string `json:"clusters,omitempty"`
	// Local is set if the policy is limited to its own cluster although its spec lists no clusters.
	Local bool `json:"local,omitempty"`
}

// ClusterFollows tells up to which Raft index a cluster's Envoys follow the federation's policies.
type ClusterFollows struct {
	Cluster ClusterName `json:"cluster"`
	// Index is the newest one that all of its connected Envoys follow; 0 if that is not known.
	Index uint64 `json:"index"`
	// Waiting is the number of Envoys that do not follow the index that was asked for. Some of them are named in Envoys, with the reason, if the
	// cluster is the one that asks.
	Waiting int      `json:"waiting,omitempty"`
	Envoys  []string `json:"envoys,omitempty"`
	// Silent is true if the cluster's agent does not answer.
	Silent bool `json:"silent,omitempty"`
	// Enforces is SiteStatus.Enforces. Only 0.5.0 reads it.
	Enforces []string `json:"enforces,omitempty"`
}
