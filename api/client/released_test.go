package client

import (
	"encoding/json"
	"regexp"
	"testing"
)

func TestNewOptionalObjectsAreNotSentUnlessSet(t *testing.T) {
	text, err := json.Marshal([]any{CallLimit{}, LimitKey{}, ExternalServiceSpec{}, HTTPRouteFilter{}, HTTPRouteRule{}, SessionPersistence{}})
	if sent := regexp.MustCompile(`"(key|match|claim|cors|fault|sessionPersistence|cookieConfig)"`).FindAll(text, -1); err != nil || len(sent) > 0 {
		t.Errorf("sent %s: %v", sent, err)
	}
}
