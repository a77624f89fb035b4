package finding

// The findings about what clients get.
var (
	FailuresRetried = declare(Kind{
		Code: "failures-retried", Severity: Warning, Group: Traffic,
		Page:    "operations/troubleshooting#find-the-origin-of-a-failure",
		Meaning: "Some workloads fail, and retries hide that from the clients",
		Remedy:  "fix or remove the reported workloads: requests that cannot be retried fail there",
	})
	RequestsCancelled = declare(Kind{
		Code: "requests-cancelled", Severity: Warning, Group: Traffic,
		Page:    "operations/troubleshooting#find-the-origin-of-a-failure",
		Meaning: "Clients give up before a service responds. An error if it serves no client",
		Remedy: "check whether the service hangs, or its clients' timeouts are too short; 'hanse top " +
			"NAMESPACE/NAME' shows the requests in flight",
	})
	RequestsFailing = declare(Kind{
		Code: "requests-failing", Severity: Error, Group: Traffic,
		Page:    "operations/troubleshooting#find-the-origin-of-a-failure",
		Meaning: "Requests to a service get a server error, or reach no application",
		Remedy: "fix the reported reason; 'hanse top NAMESPACE/NAME' shows the failures by client, workload and " +
			"reason",
	})
	RequestsRejected = declare(Kind{
		Code: "requests-rejected", Severity: Warning, Group: Traffic,
		Page: "operations/troubleshooting#find-the-origin-of-a-failure",
		Meaning: "Policies reject many requests to a service, or its application responds 429. " +
			"An error if it serves no client",
		Remedy: "if these clients are to be served, change the policy, or the capacity or quota of an " +
			"application that responds 429; 'hanse explain CLUSTER NAMESPACE/NAME' lists the policies that apply",
	})
	ServiceSlow = declare(Kind{
		Code: "service-slow", Severity: Warning, Group: Traffic,
		Page:    "operations/troubleshooting#find-the-origin-of-a-failure",
		Meaning: "A service responds much later than it usually does",
		Remedy: "check the service's load and its last change; 'hanse top NAMESPACE/NAME' shows its latency by " +
			"client and cluster",
	})
)
