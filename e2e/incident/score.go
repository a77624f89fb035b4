package incident

import "time"

// Score is the result of an incident for the clients in one site.
type Score struct {
	Requests, Failed int
	// Away counts the successful requests that another site has served.
	Away int
	// Failures counts the failed requests by the second in which they began.
	Failures map[int]int
}

// Scores are the results by the clients' site.
type Scores map[string]*Score

// Add scores a request after its last try. servedBy is the site that responded, or empty if the request failed.
func (s Scores) Add(site string, began time.Duration, servedBy string) {
	if began < 0 {
		return
	}
	if s[site] == nil {
		s[site] = &Score{Failures: map[int]int{}}
	}
	score := s[site]
	score.Requests++
	if servedBy == "" {
		score.Failed++
		score.Failures[int(began/time.Second)]++
	} else if servedBy != site {
		score.Away++
	}
}

// FailedSince returns the number of failed requests of all sites that began at a time or later.
func (s Scores) FailedSince(at time.Duration) int {
	sum := 0
	for _, score := range s {
		for second, n := range score.Failures {
			if second >= int(at/time.Second) {
				sum += n
			}
		}
	}
	return sum
}
