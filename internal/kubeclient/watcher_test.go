package kubeclient

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// shop is an API server with one kind of objects. Its watches last as long as they are asked to, unless end is called.
type shop struct {
	names    []string
	version  string
	requests []string
	end      func()
}

func (s *shop) list(_ context.Context, o metav1.ListOptions) (runtime.Object, error) {
	s.requests = append(s.requests, "list "+o.ResourceVersion)
	out := &corev1.ConfigMapList{ListMeta: metav1.ListMeta{ResourceVersion: s.version}}
	for _, n := range s.names {
		out.Items = append(out.Items, corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: n, ResourceVersion: s.version}})
	}
	return out, nil
}

func (s *shop) watch(_ context.Context, o metav1.ListOptions) (watch.Interface, error) {
	if o.SendInitialEvents != nil {
		return nil, apierrors.NewBadRequest("this server is an old one")
	}
	s.requests = append(s.requests, "watch "+o.ResourceVersion)
	w := watch.NewRaceFreeFake()
	s.end = w.Stop
	time.AfterFunc(time.Duration(*o.TimeoutSeconds)*time.Second, w.Stop)
	return w, nil
}

// names is a Store of the names of ConfigMaps.
type names []string

func (n *names) Put(o *corev1.ConfigMap) { n.Delete(o); *n = append(*n, o.Name) }

func (n *names) Delete(o *corev1.ConfigMap) {
	*n = slices.DeleteFunc(*n, func(name string) bool { return name == o.Name })
}

func (n *names) Replace(all []*corev1.ConfigMap, _ string) {
	*n = nil
	for _, o := range all {
		n.Put(o)
	}
}

func TestAWatchThatEndsEarlyIsFollowedByAList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &shop{names: []string{"old"}, version: "900"}
		store := &names{}
		ctx, stop := context.WithCancel(t.Context())
		w := Watch[*corev1.ConfigMap]{Source: Source{&corev1.ConfigMap{}, s.list, s.watch}, Store: store, Report: func(string, error) {}}
		go func() { _ = w.Run(ctx) }()
		expect := func(when string, want ...string) {
			t.Helper()
			synctest.Wait()
			if !slices.Equal(s.requests, want) {
				t.Errorf("%s: requests %q, want %q", when, s.requests, want)
			}
			s.requests = nil
		}
		expect("at first", "list 0", "watch 900")
		time.Sleep(11 * time.Minute)
		synctest.Wait()
		if slices.ContainsFunc(s.requests, func(r string) bool { return r != "watch 900" }) || len(s.requests) == 0 {
			t.Errorf("a watch that has had its time is followed by %q", s.requests)
		}
		s.requests = nil
		// etcd is restored from a snapshot.
		s.names, s.version = []string{"older"}, "100"
		s.end()
		time.Sleep(10 * time.Second)
		expect("after the restore", "list ", "watch 100")
		if keys := *store; !slices.Equal(keys, []string{"older"}) {
			t.Errorf("objects %q", keys)
		}
		stop()
		synctest.Wait()
	})
}
