package connect

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
)

// errNoURL does not quote the value, which may hold credentials.
var errNoURL = errors.New("is not a valid URL: write http://[USER:PASSWORD@]HOST:PORT, and percent-encode special characters in the user name and " +
	"password (# as %23, / as %2F, ? as %3F, % as %25)")

// ParseProxy parses the URL of a proxy, whose scheme defaults to http. Its error starts with the name of the setting.
func ParseProxy(setting, value string) (*url.URL, error) {
	if !strings.Contains(value, "://") {
		value = "http://" + value
	}
	// In http://bob:12#34@proxy, the credentials would be taken for the host and port.
	proxy, err := url.Parse(value)
	if err != nil || proxy.Hostname() == "" || strings.Contains(proxy.EscapedPath()+proxy.RawQuery+proxy.EscapedFragment(), "@") {
		return nil, fmt.Errorf("%s %w", setting, errNoURL)
	}
	return proxy, nil
}

// CheckEnvironment returns an error if HTTPS_PROXY is invalid. net/http would ignore such a value, or take parts of the credentials for a host or a path.
func CheckEnvironment() error {
	name := "HTTPS_PROXY"
	if os.Getenv(name) == "" {
		name = "https_proxy"
	}
	_, err := ParseProxy(name, cmp.Or(os.Getenv(name), "none"))
	return err
}

// FromEnvironment is the Proxies of HTTPS_PROXY and NO_PROXY. A value that CheckEnvironment rejects counts as none.
func FromEnvironment(address string) *url.URL {
	proxy, _ := ForRequest(&http.Request{URL: &url.URL{Scheme: "https", Host: address}})
	return proxy
}

// ForRequest is FromEnvironment for an http.Transport.
func ForRequest(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme == "https" && CheckEnvironment() != nil {
		return nil, nil //nolint:nilnil // It stands for a direct connection.
	}
	return http.ProxyFromEnvironment(r)
}
