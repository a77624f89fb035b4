package control

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/cluster-agent/source/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/trust/records"
)

// cartService is exported by the cluster under test.
var cartService = model.ServiceKey{Namespace: "shop", Name: "cart"}

// paper is an API server on which plans are written.
type paper struct {
	mu      sync.Mutex
	plans   []mcs.Plan
	fails   error
	changed chan struct{}
	empty   bool
}

func newPaper() *paper {
	return &paper{changed: make(chan struct{}, 1)}
}

func (p *paper) Apply(_ context.Context, plan func(map[model.ServiceKey]mcs.Derived) mcs.Plan) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.fails != nil {
		return p.fails
	}
	p.plans = append(p.plans, plan(nil))
	return nil
}

func (p *paper) Changed() <-chan struct{} { return p.changed }

func (p *paper) Empty() bool { return p.empty }

func (p *paper) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fails = err
}

// kubeSite is a Kubernetes cluster under test in which namespace shop exports service cart.
type kubeSite struct {
	*site.Core
	clock    *clock.Fake
	log      *sitetest.LogBook
	paper    *paper
	importer *Importer
	facts    kube.Facts
	known    bool
}

func newKubeSite(t *testing.T, dir string, own sitetest.Peer) *kubeSite {
	t.Helper()
	k := &kubeSite{clock: clock.NewFake(sitetest.Start), log: &sitetest.LogBook{}, paper: newPaper(), known: true}
	k.Core = site.New(site.Config{
		Member: sitetest.MemberOf(own), Sources: []site.Source{site.FromProxies, site.FromKubernetes},
		Disk: fixture.Must(store.Open(dir)), Clock: k.clock, Logger: k.log.Logger(),
	})
	out := sitetest.NewOutside()
	k.Connect(site.Outside{Uplink: out, Prober: out, Publisher: out, Witness: out, Status: out.Status})
	cart := sitetest.ExportOf("cart")
	cart.Ports = []model.Port{{Name: "http", Number: 8080, Protocol: model.ProtocolHTTP}}
	k.facts = kube.Facts{
		Namespaces: map[string]bool{"shop": true}, Families: []string{"IPv4"}, Egress: []mcs.Egress{{Address: "10.0.0.9", Ready: true}},
		Exports: []mcs.LocalExport{{Service: cart.Service, Export: &cart}},
	}
	k.Take(site.FromProxies, sitetest.All())
	k.Take(site.FromKubernetes, source.Update{Full: true, Exports: []model.ServiceExport{cart}})
	k.importer = &Importer{
		Core: k.Core, Facts: func() (kube.Facts, bool) { return k.facts, k.known }, FactsChanged: make(chan struct{}),
		Writer: k.paper, Clock: k.clock,
	}
	return k
}

// ports are the egress ports from which snapshots are derived.
func (k *kubeSite) ports() map[mcs.PortKey]uint16 {
	in, _ := k.Inputs()
	out := map[mcs.PortKey]uint16{}
	for key, port := range in.EgressPorts {
		out[mcs.PortKey(key)] = port
	}
	return out
}

// pass runs the importer once and returns the plan that it wrote.
func (k *kubeSite) pass(t *testing.T) mcs.Plan {
	t.Helper()
	done, err := k.importer.pass(t.Context())
	if err != nil || !done || len(k.paper.plans) == 0 {
		t.Fatalf("nothing was written: %v, %v", done, err)
	}
	return k.paper.plans[len(k.paper.plans)-1]
}

func (k *kubeSite) waits(t *testing.T, why string) {
	t.Helper()
	if done, err := k.importer.pass(t.Context()); done || err != nil || len(k.paper.plans) > 0 {
		t.Fatalf("%s, and yet something was written: %v, %v", why, done, err)
	}
}

// unsure runs the importer while it is not known what others export: only this cluster's own exports have a status then.
func (k *kubeSite) unsure(t *testing.T, why string) {
	t.Helper()
	done, err := k.importer.pass(t.Context())
	if done || err != nil || len(k.paper.plans) == 0 {
		t.Fatalf("%s: nothing is written, %v, %v", why, done, err)
	}
	p := k.paper.plans[len(k.paper.plans)-1]
	if c := p.Conditions[cartService]; !p.Partial || len(p.Imports)+len(p.Services)+len(p.Slices) > 0 || len(c) != 2 || ready(p, cartService).Status != metav1.ConditionTrue {
		t.Errorf("%s, and this is written: %+v", why, p)
	}
}

func ready(p mcs.Plan, k model.ServiceKey) metav1.Condition {
	for _, c := range p.Conditions[k] {
		if c.Type == string(mcsv1beta1.ServiceExportConditionReady) {
			return c
		}
	}
	return metav1.Condition{}
}

func imports(p mcs.Plan) (names []string) {
	for _, i := range p.Imports {
		names = append(names, i.Namespace+"/"+i.Name)
	}
	return names
}

func TestNothingIsTakenBackThatIsMerelyUnknown(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	k.known = false
	k.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	k.Connected("n1", true)
	k.waits(t, "the API server has not told everything")
	k.known = true
	k.unsure(t, "the other member has not been heard")
	conflict := metav1.Condition{Type: string(mcsv1beta1.ServiceExportConditionConflict), Status: metav1.ConditionTrue, Reason: "PortConflict"}
	k.facts.Exports[0].Conditions = []metav1.Condition{conflict}
	if _, err := k.importer.pass(t.Context()); err != nil {
		t.Fatal(err)
	}
	if c := k.paper.plans[len(k.paper.plans)-1].Conditions[cartService]; len(c) != 3 || c[2] != conflict {
		t.Errorf("a conflict from before is taken back: %+v", c)
	}
	k.Import(us.Offers(t, 1, "pay"))
	if got := imports(k.pass(t)); !slices.Equal(got, []string{"shop/cart", "shop/pay"}) {
		t.Errorf("imports %q", got)
	}
}

func TestAMemberThatNeverSaysAnythingIsNotWaitedForForever(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	k.Connected("n1", true)
	k.clock.Advance(30*time.Second - time.Second)
	k.unsure(t, "the other member may be heard yet")
	k.clock.Advance(time.Second)
	if got := imports(k.pass(t)); !slices.Equal(got, []string{"shop/cart"}) {
		t.Errorf("imports %q", got)
	}
}

func TestANewClusterDoesNotWaitForSilentMembers(t *testing.T) {
	own, us, silent := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own, us, silent)).Proto(false))
	k.Connected("n1", true)
	k.paper.empty = true
	k.pass(t)
	k.paper.empty = false
	k.Import(us.Offers(t, 1, "pay"))
	if got := imports(k.pass(t)); !slices.Equal(got, []string{"shop/cart", "shop/pay"}) {
		t.Errorf("imports %q", got)
	}
}

func TestARestartWithoutTheFederationGoesOn(t *testing.T) {
	own, us, dir := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), t.TempDir()
	before := newKubeSite(t, dir, own)
	before.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	before.Import(us.Offers(t, 1, "pay"))
	before.pass(t)
	ports := before.ports()
	before.Save()
	after := newKubeSite(t, dir, own)
	if err := after.Load(); err != nil {
		t.Fatal(err)
	}
	if got := imports(after.pass(t)); !slices.Equal(got, []string{"shop/cart", "shop/pay"}) {
		t.Errorf("imports %q", got)
	}
	if len(ports) != 2 || !maps.Equal(after.ports(), ports) {
		t.Errorf("egress ports %v, before the restart %v", after.ports(), ports)
	}
}

// The Secrets from which a successor starts may be a minute old.
func TestASuccessorTakesNothingBackBeforeItIsUpToDate(t *testing.T) {
	own, us, ap, dir := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3), t.TempDir()
	members := sitetest.Open(sitetest.View(t, own, us, ap)).Proto(false)
	before := newKubeSite(t, dir, own)
	before.State(members)
	before.Connected("n1", true)
	before.Import(us.Offers(t, 1, "pay"))
	before.Import(ap.Offers(t, 1, "pay"))
	if before.pass(t).Partial {
		t.Error("what all members have told is not all there is")
	}
	before.Save()
	after := newKubeSite(t, dir, own)
	if err := after.Load(); err != nil {
		t.Fatal(err)
	}
	partial := func(want bool, when string) {
		t.Helper()
		if p := after.pass(t); p.Partial != want {
			t.Errorf("%s: partial %v", when, p.Partial)
		}
	}
	partial(true, "without a session")
	after.State(members)
	after.Connected("n1", true)
	after.Import(us.Offers(t, 1, "pay"))
	partial(true, "one member is not heard")
	after.Import(ap.Offers(t, 2, "pay", "bill"))
	partial(false, "all are heard")
}

func TestEgressPortsComeBackFromTheAPIServer(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
	held := mcs.PortKey{Service: cartService, Number: 8080}
	k.RecoverEgress(map[mcs.PortKey]uint16{held: 23456})
	k.pass(t)
	if k.ports()[held] != 23456 {
		t.Errorf("egress port %d", k.ports()[held])
	}
	in, _ := k.Inputs()
	if len(in.EgressPorts) != 1 || len(in.OwnExports) != 1 {
		t.Errorf("the snapshot is derived from egress ports %v and exports %v", in.EgressPorts, in.OwnExports)
	}
	// A service that is gone keeps its port for its return.
	k.Take(site.FromKubernetes, source.Update{Unexported: []model.ServiceKey{cartService}})
	k.facts.Exports = nil
	k.pass(t)
	if k.ports()[held] != 23456 {
		t.Errorf("the port of a service that is gone is %d", k.ports()[held])
	}
}

// Users can edit the Services from which egress ports are recovered: nobody gets another's port by that.
func TestAnEgressPortThatTwoClaimIsNobodys(t *testing.T) {
	k := newKubeSite(t, t.TempDir(), sitetest.NewPeer(t, "eu", 1))
	key := func(name string) mcs.PortKey {
		return mcs.PortKey{Service: model.ServiceKey{Namespace: "shop", Name: name}, Number: 80}
	}
	k.RecoverEgress(map[mcs.PortKey]uint16{key("held"): 20001})
	k.RecoverEgress(map[mcs.PortKey]uint16{key("thief"): 20001, key("one"): 20002, key("other"): 20002, key("alone"): 20003, key("held"): 20009})
	got, err := k.AllotEgress([]mcs.PortKey{key("held"), key("thief"), key("one"), key("other"), key("alone")})
	if err != nil || got[key("held")] != 20001 || got[key("alone")] != 20003 {
		t.Errorf("%v, %v", got, err)
	}
	for _, name := range []string{"thief", "one", "other"} {
		if p := got[key(name)]; p == 0 || p == 20001 || p == 20002 {
			t.Errorf("%s has port %d", name, p)
		}
	}
}

func TestRefusalsStandAtTheExport(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.View(t, own).Proto(false))
	if c := ready(k.pass(t), cartService); c.Status != metav1.ConditionFalse || !strings.Contains(c.Message, "no export rule opens it") {
		t.Errorf("without a rule: %+v", c)
	}
	if in, _ := k.Inputs(); len(in.OwnExports) != 1 {
		// The loop, which this test does not run, leaves refused exports out.
		t.Errorf("own exports %v", in.OwnExports)
	}
	next := sitetest.Open(sitetest.View(t, own))
	next.Index++
	k.State(next.Proto(false))
	if c := ready(k.pass(t), cartService); c.Status != metav1.ConditionTrue {
		t.Errorf("with a rule: %+v", c)
	}
	k.Refused([]model.Refusal{{Key: model.RecordKey(cartService), Reason: "too much"}})
	if c := ready(k.pass(t), cartService); c.Status != metav1.ConditionFalse || !strings.Contains(c.Message, "too much") {
		t.Errorf("refused by a node: %+v", c)
	}
}

// An export that the API server has told the importer of, and the core not yet, has no conditions, and is looked at again.
func TestAnExportThatIsNotJudgedYetIsWaitedFor(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
	fresh := sitetest.ExportOf("fresh")
	k.facts.Exports = append(k.facts.Exports, mcs.LocalExport{Service: fresh.Service, Export: &fresh})
	if done, err := k.importer.pass(t.Context()); done || err != nil || len(k.paper.plans[0].Conditions[cartService]) == 0 || k.paper.plans[0].Conditions[fresh.Service] != nil {
		t.Fatalf("done %v, %v: %+v", done, err, k.paper.plans)
	}
	k.Take(site.FromKubernetes, source.Update{Exports: []model.ServiceExport{fresh}})
	if c := ready(k.pass(t), fresh.Service); c.Status != metav1.ConditionTrue {
		t.Errorf("%+v", c)
	}
}

func TestASiteWithoutKubernetesIsImportedToo(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	b := us.Offers(t, 1)
	service := model.ServiceRecord{
		Service: model.ServiceKey{Namespace: "shop", Name: "vm"}, Identities: []string{model.WorkloadID(us.TrustDomain, "shop", "vm")},
		Ports:    []model.Port{{Number: 80, Protocol: model.ProtocolHTTP}, {Name: "db", Number: 81, Protocol: model.ProtocolTCP}},
		Capacity: []model.Capacity{{Locality: model.Locality{Region: "us"}, Ready: 1, Total: 1}},
	}
	signed, err := records.Sign(us.Agent, model.Record{Cluster: us.Name, Version: b.To, Service: &service})
	if err != nil {
		t.Fatal(err)
	}
	b.Upserts = append(b.Upserts, signed)
	k.Import(b)
	p := k.pass(t)
	i := slices.IndexFunc(p.Imports, func(i *mcsv1beta1.ServiceImport) bool { return i.Name == "vm" })
	if i < 0 || len(p.Imports[i].Spec.Ports) != 2 || p.Imports[i].Spec.Ports[0].Name != "port-80" {
		t.Fatalf("imports %q: %+v", imports(p), p.Imports)
	}
	if service.Ports[0].Name != "" {
		t.Error("the record was changed")
	}
}

// Pods without an Envoy call services outside the federation by name, if their egress gateway may, and the federation offers none of that name.
func TestServicesOutsideTheFederationAreImported(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	v := sitetest.Open(sitetest.View(t, own, us))
	for name, from := range map[string]string{"db": `{"clusters":["eu"]}`, "cart": `{"namespaces":["*"]}`, "pay": `{"namespaces":["*"]}`, "kept": `{"namespaces":["shop"]}`} {
		v.Documents = v.Documents.With(model.Ref{Kind: string(policy.KindExternalService), Name: name}, json.RawMessage(`{"name":"`+name+`","spec":{"namespace":"shop","service":"`+name+
			`","ports":[{"number":5432,"protocol":"tcp"}],"steps":[{"addresses":["db.example.com"]}],"from":[`+from+`]}}`))
	}
	k.State(v.Proto(false))
	k.Import(us.Offers(t, 1, "pay"))
	p := k.pass(t)
	if got := imports(p); !slices.Equal(got, []string{"shop/cart", "shop/db", "shop/pay"}) {
		t.Fatalf("imports %q", got)
	}
	for i, want := range map[int]string{0: "eu", 1: "eu", 2: "us"} {
		if c := p.Imports[i].Status.Clusters; len(c) != 1 || c[0].Cluster != want {
			t.Errorf("%s is served by %+v", p.Imports[i].Name, c)
		}
	}
	if port := k.ports()[mcs.PortKey{Service: model.ServiceKey{Namespace: "shop", Name: "db"}, Number: 5432}]; port == 0 {
		t.Error("the egress gateways have no port for it")
	}
}

// Whether anything of a service is ready decides whether connections to it are refused; how much is no news.
func TestCapacityIsNoNewsForTheAPIServer(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	k.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	k.Connected("n1", true)
	heard := func(b model.Batch) bool {
		for len(k.FederationChanged()) > 0 {
			<-k.FederationChanged()
		}
		k.Import(b)
		return len(k.FederationChanged()) > 0
	}
	if !heard(us.Offers(t, 1, "pay")) {
		t.Error("a new service is no news")
	}
	if heard(us.Counts(t, k.Imported(), 7)) {
		t.Error("ServiceImports are looked at because more of a service is ready")
	}
	if called := k.called(t, "pay"); !called {
		t.Error("a service with ready pods cannot be called")
	}
	if !heard(us.Counts(t, k.Imported(), 0)) || k.called(t, "pay") {
		t.Error("connections are led to a service without a ready pod")
	}
	if !heard(us.Counts(t, k.Imported(), 1)) || !k.called(t, "pay") {
		t.Error("connections are refused although a pod is ready")
	}
	if !heard(us.Offers(t, 9, "pay", "ship")) {
		t.Error("one more service is no news")
	}
}

// called reports whether connections to a service of namespace shop are led anywhere.
func (k *kubeSite) called(t *testing.T, service string) bool {
	t.Helper()
	return slices.ContainsFunc(k.pass(t).Slices, func(s *discoveryv1.EndpointSlice) bool {
		return s.Labels[mcsv1beta1.LabelServiceName] == service && len(s.Endpoints) > 0
	})
}

// Nothing is refused because of what was heard before this agent began.
func TestARestartRefusesNothing(t *testing.T) {
	own, us, dir := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), t.TempDir()
	state := sitetest.Open(sitetest.View(t, own, us)).Proto(false)
	k := newKubeSite(t, dir, own)
	k.State(state)
	k.Connected("n1", true)
	k.Import(us.Offers(t, 1, "pay"))
	k.Import(us.Counts(t, k.Imported(), 0))
	if k.called(t, "pay") {
		t.Fatal("connections are led to a service without a ready pod")
	}
	k.Save()
	again := newKubeSite(t, dir, own)
	if err := again.Load(); err != nil {
		t.Fatal(err)
	}
	if !again.called(t, "pay") {
		t.Error("connections are refused by what the disk says")
	}
}

// A route may lead calls to another service.
func TestServicesWithRoutesAreNotRefused(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	k := newKubeSite(t, t.TempDir(), own)
	v := sitetest.Open(sitetest.View(t, own, us))
	v.Documents = v.Documents.With(model.Ref{Kind: string(policy.KindHTTPRoute), Name: "pay"}, json.RawMessage(
		`{"name":"pay","spec":{"parentRefs":[{"kind":"Service","namespace":"shop","name":"pay"}],"rules":[{"backendRefs":[{"kind":"Service","namespace":"shop","name":"cart","port":8080,"weight":1}]}]}}`))
	k.State(v.Proto(false))
	k.Connected("n1", true)
	k.Import(us.Offers(t, 1, "pay", "ship"))
	k.Import(us.Counts(t, k.Imported(), 0))
	if !k.called(t, "pay") {
		t.Error("connections to a service with a route are refused")
	}
}

func TestImportsOutliveTheAPIServer(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	synctest.Test(t, func(t *testing.T) {
		k, reported := newKubeSite(t, t.TempDir(), own), problems.Standalone(clock.Real{})
		k.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
		k.Import(us.Offers(t, 1, "pay"))
		go func() { _ = k.importer.Run(t.Context(), reported) }()
		synctest.Wait()
		k.paper.fail(errors.New("connection refused"))
		k.Import(us.Offers(t, 2, "pay", "search"))
		if time.Sleep(time.Minute); len(reported.List()) != 1 {
			t.Errorf("problems: %v", reported.List())
		}
		k.paper.fail(nil)
		time.Sleep(time.Minute)
		synctest.Wait()
		if got := imports(k.paper.plans[len(k.paper.plans)-1]); !slices.Equal(got, []string{"shop/cart", "shop/pay", "shop/search"}) || len(reported.List()) > 0 {
			t.Errorf("imports %q, problems %v", got, reported.List())
		}
	})
}
