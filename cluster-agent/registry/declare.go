package registry

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// AnyNamespace in Config.Declarable allows every namespace but the site's own.
	AnyNamespace = "*"
	// maxDeclared bounds the workloads that operators register without a proxy.
	maxDeclared = 1000
)

// Workload returns a registered workload. The error is a *model.QueryError.
func (s *Site) Workload(id string) (model.SiteWorkload, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := s.siteWorkload(id)
	if w == nil {
		return model.SiteWorkload{}, refuse(model.QueryNotFound, "no workload %.80q is registered in this cluster", id)
	}
	return *w, nil
}

// Declare registers a workload that has no proxy, or ends such a registration, as an operator of the federation asks. What it changes is on
// disk when it returns. Errors are *model.QueryError, or the disk's.
func (s *Site) Declare(w model.WorkloadWrite) (model.WorkloadWritten, error) {
	out, err := s.declare(w)
	// A node stops after a dry run without a change. That may repeat a change which is only in memory.
	if err != nil || w.DryRun && out.Changed {
		return out, err
	}
	if out.Changed {
		s.cfg.Logger.Info("a workload's registration was changed by an operator", "workload", w.Workload,
			"registered", w.Registration != nil, "actor", w.Actor.Name, "request_id", w.Actor.RequestID)
	}
	if err := errors.Join(s.saveDeclared(), s.saveLost()); err != nil {
		run.Signal(s.unsaved)
		return out, fmt.Errorf("the change is in effect but not yet saved to disk: %w", err)
	}
	return out, s.commitChange()
}

func (s *Site) declare(w model.WorkloadWrite) (model.WorkloadWritten, error) {
	next, err := s.declaredWorkload(w)
	if err != nil {
		return model.WorkloadWritten{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	out := model.WorkloadWritten{Before: s.siteWorkload(w.Workload)}
	if lost, is := s.lost[w.Workload]; is && out.Before == nil && next == nil {
		return s.dismiss(lost, w)
	}
	if err := s.mayDeclare(w, next, out.Before); err != nil {
		return model.WorkloadWritten{}, err
	}
	if next != nil {
		out.After = &model.SiteWorkload{
			ProxyStatus: (&entry{workload: *next, declared: true}).status(), Version: codec.RegistrationVersion(*next),
			Registration: codec.RegistrationOf(*next),
		}
	}
	out.Changed = out.Before == nil || out.After == nil || out.Before.Version != out.After.Version
	if w.DryRun || !out.Changed {
		return out, nil
	}
	s.versions.declared++
	if next == nil {
		s.remove(w.Workload)
		return out, nil
	}
	s.makeGood(*next, out.Before == nil)
	next.Since = s.since(*next, cmp.Or(s.entries[next.ID], &entry{}).workload)
	s.entries[next.ID] = &entry{workload: *next, declared: true}
	s.touch(next.ID)
	return out, nil
}

// declaredWorkload returns the workload to register; nil when a registration is to end.
func (s *Site) declaredWorkload(w model.WorkloadWrite) (*model.Workload, error) {
	if err := model.ValidateLabel("workload", w.Workload); err != nil {
		return nil, refuse(model.QueryInvalid, "%v", err)
	}
	if w.Registration == nil {
		return nil, nil
	}
	next, err := codec.WorkloadOfRegistration(w.Registration.Completed(s.cfg.Region))
	if err != nil {
		return nil, refuse(model.QueryInvalid, "%v", err)
	}
	next.ID = w.Workload
	return &next, nil
}

// mayDeclare returns an error if the change is refused; s.mu is held. A proxy's own registration comes before an operator's.
func (s *Site) mayDeclare(w model.WorkloadWrite, next *model.Workload, before *model.SiteWorkload) error {
	if err := meets(w, before); err != nil {
		return err
	}
	switch {
	case before == nil && next == nil:
		return refuse(model.QueryNotFound, "no workload %q is registered in this cluster", w.Workload)
	case before != nil && !before.Declared:
		return refuse(model.QueryConflict, "workload %q is registered by its proxy: change it there, or choose another name", w.Workload)
	}
	for _, held := range s.namespacesOf(w.Workload, next) {
		if held == model.SystemNamespace || !slices.Contains(s.cfg.Declarable, held) && !slices.Contains(s.cfg.Declarable, AnyNamespace) {
			return refuse(model.QueryDenied,
				"cluster %s does not allow API registration of workloads in namespace %s: "+
					"its operator can allow it with 'hanse agent --api-workloads %s'",
				s.cfg.Cluster, held, held)
		}
	}
	if next == nil {
		return nil
	}
	if e, ok := s.enrolments[next.ID]; ok && (e.Namespace != next.Namespace || e.ServiceAccount != next.ServiceAccount || e.Gateway) {
		return refuse(model.QueryConflict, "workload %q is enrolled as %s/%s: register it with that identity, or choose another name", next.ID, e.Namespace, e.ServiceAccount)
	}
	if declared := len(s.workloads(byOperator)); before == nil && declared >= maxDeclared {
		return refuse(model.QueryConflict, "%d workloads are registered without a proxy, which is the limit: "+
			"run proxies, or add another cluster", declared)
	}
	return nil
}

// namespacesOf returns the namespaces that a change affects: the present one and the next; s.mu is held.
func (s *Site) namespacesOf(id string, next *model.Workload) []string {
	var out []string
	if e, ok := s.entries[id]; ok {
		out = append(out, e.workload.Namespace)
	}
	if next != nil {
		out = append(out, next.Namespace)
	}
	return out
}

// meets refuses a change whose conditions do not hold.
func meets(w model.WorkloadWrite, before *model.SiteWorkload) error {
	switch {
	case w.Absent && before != nil:
		return refuse(model.QueryMismatch, "workload %q already exists", w.Workload)
	case w.Version != 0 && before == nil:
		return refuse(model.QueryMismatch, "workload %q does not exist", w.Workload)
	case w.Version != 0 && w.Version != model.AnyVersion && w.Version != before.Version:
		return refuse(model.QueryMismatch, "workload %q was modified concurrently: read it again and retry", w.Workload)
	}
	return nil
}

// siteWorkload returns an entry in the form of the API, nil when there is none; s.mu is held.
func (s *Site) siteWorkload(id string) *model.SiteWorkload {
	e, ok := s.entries[id]
	if !ok {
		return nil
	}
	return &model.SiteWorkload{
		ProxyStatus: e.status(), Version: codec.RegistrationVersion(e.workload), Reason: e.health().ReasonAt(s.cfg.Clock.Now()),
		Registration: codec.RegistrationOf(e.workload),
	}
}

// mayTakeOver returns an error, as a status, if a token's holder cannot have the name of a workload that an operator has registered; s.mu is
// held. A token for one namespace must not push a workload of another aside.
func (s *Site) mayTakeOver(e enrolment) error {
	held, ok := s.entries[e.Workload]
	if !ok || !held.declared || held.workload.Namespace == e.Namespace && held.workload.ServiceAccount == e.ServiceAccount {
		return nil
	}
	return status.Errorf(codes.AlreadyExists,
		"workload %q is registered by an operator as %s/%s, but this token is for %s/%s: choose another workload ID, or delete that registration",
		e.Workload, held.workload.Namespace, held.workload.ServiceAccount, e.Namespace, e.ServiceAccount)
}

func refuse(code model.QueryCode, format string, args ...any) error {
	return &model.QueryError{Code: code, Message: fmt.Sprintf(format, args...)}
}
