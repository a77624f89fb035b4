package finding

// The findings that only 'hanse policy analyze' reports.
var (
	BackendNotExported = declare(Kind{
		Code: "backend-not-exported", Severity: Warning, Group: Analysis, Page: "guides/traffic-splitting",
		Meaning: "A route's backend is not available to some of its clients' clusters",
		Remedy:  "export it to these clusters with an ExportRule, and allow it in their ImportRules",
	})
	Contradiction = declare(Kind{
		Code: "contradiction", Severity: Warning, Group: Analysis, Page: "reference/policies",
		Meaning: "Equally specific policies disagree about a setting",
		Remedy:  "keep the setting in only one of the policies, or make one target more specific",
	})
	CopiesToItself = declare(Kind{
		Code: "copies-to-itself", Severity: Warning, Group: Analysis, Page: "guides/traffic-splitting",
		Meaning: "A route mirrors requests to the service that serves them",
		Remedy:  "mirror to another service, or restrict the mirror to other clusters",
	})
	EmptyField = declare(Kind{
		Code: "empty-field", Severity: Warning, Group: Analysis, Page: "reference/policies",
		Meaning: "A field is present, but empty",
		Remedy:  "check the template that wrote it",
	})
	FailsCalls = declare(Kind{
		Code: "fails-calls", Severity: Warning, Group: Analysis, Page: "policies#make-a-safe-change",
		Meaning: "A policy would make requests fail",
		Remedy:  "add a rule or a backend for these requests, unless they are meant to fail",
	})
	LessGuarded = declare(Kind{
		Code: "less-guarded", Severity: Warning, Group: Analysis,
		Page:    "guides/authorization#where-policies-are-enforced",
		Meaning: "A route leads requests past a policy",
		Remedy: "make the policy cover the routed requests too (add the backend to its target, or match the " +
			"rewritten request), unless the difference is intended",
	})
	MayRefuseCallers = declare(Kind{
		Code: "may-refuse-callers", Severity: Info, Group: Analysis, Page: "guides/authorization",
		Meaning: "A policy may deny recent clients, depending on their requests",
		Remedy:  "apply it with 'mode: DryRun' first: 'hanse top' then counts the requests that would be denied",
	})
	NeverCounts = declare(Kind{
		Code: "never-counts", Severity: Warning, Group: Analysis, Page: "reference/policies",
		Meaning: "A policy or a rule is always overridden by another",
		Remedy:  "remove it, or remove the one that takes precedence",
	})
	NoEffect = declare(Kind{
		Code: "no-effect", Severity: Warning, Group: Analysis, Page: "reference/policy-support",
		Meaning: "A setting has no effect on the selected ports",
		Remedy:  "remove it, or target other ports",
	})
	OverLimit = declare(Kind{
		Code: "over-limit", Severity: Warning, Group: Analysis, Page: "guides/timeouts-and-retries#rate-limiting",
		Meaning: "Recent traffic exceeds a RateLimit",
		Remedy:  "set a higher limit, or apply it with 'mode: DryRun' first",
	})
	RefusesCallers = declare(Kind{
		Code: "refuses-callers", Severity: Warning, Group: Analysis, Page: "guides/authorization",
		Meaning: "A policy would deny clients that have recently been served",
		Remedy: "add a rule that allows these clients if they need access; to find other clients, apply the " +
			"policy with 'mode: DryRun' first and check 'hanse top'",
	})
	RouteNotFollowed = declare(Kind{
		Code: "route-not-followed", Severity: Info, Group: Analysis, Page: "reference/routes",
		Meaning: "A route's backend has routes of its own, which these requests do not follow",
		Remedy:  "to split these requests further, list the final backends in this route",
	})
	TimeLimits = declare(Kind{
		Code: "time-limits", Severity: Warning, Group: Analysis, Page: "guides/timeouts-and-retries",
		Meaning: "Timeouts and retries do not fit together",
		Remedy: "adjust the timeouts: all attempts × perTry, plus the backoff between them, must be shorter " +
			"than the request timeout",
	})
	UnknownPort = declare(Kind{
		Code: "unknown-port", Severity: Warning, Group: Analysis, Page: "reference/policies",
		Meaning: "A policy names a port that the service does not have",
		Remedy:  "specify one of the service's ports",
	})
)
