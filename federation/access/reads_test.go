package access

import (
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestGrantsToReadAddUp(t *testing.T) {
	shop := Grant{Role: model.RoleOperator, Namespaces: []string{"shop"}, LimitReads: true}
	bank := Grant{Role: model.RoleViewer, Namespaces: []string{"bank"}, LimitReads: true}
	both := Caller{Grants: []Grant{shop, bank}}
	if !both.MayRead("shop", "bank") || both.May(WritePolicy, []string{"bank"}) == nil {
		t.Error("an operator of shop and viewer of bank must read both, and write only shop")
	}
	for _, namespaces := range [][]string{nil, {""}, {"*"}, {"shop", "other"}} {
		if both.MayRead(namespaces...) || (Caller{}).MayRead(namespaces...) {
			t.Errorf("%q can be read", namespaces)
		}
	}
	bank.LimitReads = false
	if unlimited := (Caller{Grants: []Grant{shop, bank}}); !unlimited.MayRead("other") || unlimited.ReadsLike(both) {
		t.Error("a grant without LimitReads must read everything")
	}
}
