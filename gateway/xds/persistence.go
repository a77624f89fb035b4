package xds

import (
	"cmp"
	"fmt"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// sessionBuckets is the number of session tokens. A new client draws one, and each backend serves a range of them. A token that named the backend would keep
// old clients from a growing canary, and Envoy's hash of a cookie does not cover the request that sets the cookie.
const sessionBuckets = 100

// persistent returns the routes that keep each client with one of a route's weighted clusters: one for each cluster's tokens, and one for new clients.
func persistent(r *routev3.Route, service model.ServiceKey, s *policy.SessionPersistence) []*routev3.Route {
	if s == nil {
		return []*routev3.Route{r}
	}
	name, shares := cmp.Or(s.SessionName, "hanse-"+service.Name), r.GetRoute().GetWeightedClusters().GetClusters()
	var out []*routev3.Route
	var buckets []*routev3.WeightedCluster_ClusterWeight
	for i, end := range bucketEnds(shares) {
		var tokens []string
		for len(buckets) < end {
			token, bucket := fmt.Sprintf("%02d", len(buckets)), proto.CloneOf(shares[i])
			bucket.Weight, bucket.ResponseHeadersToAdd = u32(1), append(bucket.ResponseHeadersToAdd, sessionToken(s, name, token))
			tokens, buckets = append(tokens, token), append(buckets, bucket)
		}
		known, match := proto.CloneOf(r), policy.HTTPValueMatch{Name: name, Type: policy.MatchRegularExpression, Value: strings.Join(tokens, "|")}
		known.GetRoute().GetWeightedClusters().Clusters = shares[i : i+1]
		if s.Type == policy.SessionHeader {
			known.Match.Headers = append(known.Match.Headers, headerIs(match))
		} else {
			known.Match.Cookies = []*routev3.CookieMatcher{{Name: name, StringMatch: valueIs(match)}}
		}
		out = append(out, known)
	}
	r.GetRoute().GetWeightedClusters().Clusters = buckets
	return append(out, r)
}

// bucketEnds returns the end of each share's range of buckets. No range is empty.
func bucketEnds(shares []*routev3.WeightedCluster_ClusterWeight) []int {
	ends, total, previous := make([]int, len(shares)), 0, 0
	for i, s := range shares {
		total += int(s.GetWeight().GetValue())
		ends[i] = total
	}
	for i, sum := range ends {
		later := len(shares) - 1 - i
		ends[i] = min(max((sum*sessionBuckets+total/2)/total, previous+1), sessionBuckets-later)
		previous = ends[i]
	}
	return ends
}

// sessionToken returns the response header that gives a client its token.
func sessionToken(s *policy.SessionPersistence, name, token string) *corev3.HeaderValueOption {
	if s.Type == policy.SessionHeader {
		return conf.SetHeader(name, token)
	}
	cookie := name + "=" + token + "; Path=/; HttpOnly"
	if age := s.Lifetime(); age > 0 {
		cookie += fmt.Sprint("; Max-Age=", int(age.Seconds()))
	}
	// Browsers drop cookies with these prefixes otherwise.
	if strings.HasPrefix(name, "__Host-") || strings.HasPrefix(name, "__Secure-") {
		cookie += "; Secure"
	}
	return conf.AddHeader("set-cookie", cookie)
}
