package rest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/jwt"
)

// Document is a policy document with a spec of type S, as it is written and read: the same fields as in a file.
type Document[S any] struct {
	Kind   policy.Kind   `json:"kind,omitempty" doc:"Optional if the path determines the kind"`
	Name   string        `json:"name,omitempty" minLength:"1" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop" doc:"Optional if the path determines the kind"`
	Labels policy.Labels `json:"labels,omitempty" doc:"Labels for selecting policies. hanse.dev/set is the set that the policy was applied with"`
	Spec   S             `json:"spec"`
}

// The documents that other packages write.
type (
	FailoverPolicy = Document[policy.FailoverPolicySpec]
	ExportRule     = Document[policy.ExportRuleSpec]
	Rollout        = Document[policy.RolloutSpec]
)

// schemaOfKind returns the name of a kind's schema. Gateway is the released name of the schema for east-west gateways.
func schemaOfKind(k policy.Kind) string {
	if k == policy.KindGateway {
		return "IngressGateway"
	}
	return string(k)
}

// describeKind adds the schemas of a kind's documents and of their list. Generic types cannot be instantiated from a table, so the document's is built.
func (s *service) describeKind(k policy.Descriptor) (document, list *huma.Schema) {
	fields := slices.Collect(reflect.TypeFor[Document[any]]().Fields())
	fields[len(fields)-1].Type = k.SpecType()
	one := huma.SchemaFromType(s.schemas, reflect.StructOf(fields))
	one.Properties["kind"].Enum = []any{string(k.Kind)}
	one.Properties["labels"] = labelsSchema(one.Properties["labels"].Description)
	one.PrecomputeMessages()
	all := huma.SchemaFromType(s.schemas, reflect.TypeFor[List[any]]())
	document, list = &huma.Schema{Ref: schemaPrefix + schemaOfKind(k.Kind)}, &huma.Schema{Ref: schemaPrefix + "List" + schemaOfKind(k.Kind)}
	all.Properties["items"].Items = document
	s.schemas.Map()[schemaOfKind(k.Kind)], s.schemas.Map()["List"+schemaOfKind(k.Kind)] = one, all
	return document, list
}

func labelsSchema(description string) *huma.Schema {
	const name, value = `^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?$`, `^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$`
	most, nameLength, valueLength := 64, 317, 63
	s := &huma.Schema{
		Type: huma.TypeObject, Description: description, MaxProperties: &most,
		AdditionalProperties: &huma.Schema{Type: huma.TypeString, Pattern: value, MaxLength: &valueLength},
		Extensions:           map[string]any{"propertyNames": &huma.Schema{Type: huma.TypeString, Pattern: name, MaxLength: &nameLength}},
		Examples:             []any{map[string]any{policy.SetLabel: "shop"}},
	}
	s.AdditionalProperties.(*huma.Schema).PrecomputeMessages()
	return s
}

// documentText is a document in a request, not parsed yet.
type documentText struct {
	// at is its location in the request.
	at   string
	kind policy.Kind
	// name is the one in the path, if there is one; set is the set that the document is to belong to.
	name, set string
	data      []byte
}

// parseDocument reads a document and checks its form.
func (s *service) parseDocument(t documentText) (policy.Document, []*Fault) {
	var fields map[string]any
	if err := json.Unmarshal(t.data, &fields); err != nil || fields == nil {
		return policy.Document{}, []*Fault{{Location: t.at, Message: "is not a policy", Remedy: "specify the fields kind, name, labels and spec"}}
	}
	if f := t.complete(fields); f != nil {
		return policy.Document{}, []*Fault{f}
	}
	if len(t.data) > policy.MaxBytes {
		return policy.Document{}, []*Fault{{Location: t.at, Message: fmt.Sprintf("document has %d bytes, more than the %d allowed", len(t.data), policy.MaxBytes)}}
	}
	d, err := policy.ParseFields(t.kind, fields)
	if err == nil {
		_, err = d.Validate(nil)
	}
	if err == nil {
		err = checkKeys(d)
	}
	if err == nil {
		err = s.checkForeign(d)
	}
	if err != nil {
		return d, mapped(policy.Split(err), func(one error) *Fault { return documentFault(t.at, one) })
	}
	return d, s.schemaFaults(t.at, t.kind, fields)
}

// checkKeys refuses a JWT provider whose own keys verify nothing.
func checkKeys(d policy.Document) error {
	spec, ok := d.Spec().(policy.JWTProviderSpec)
	if !ok || spec.JWKS == "" {
		return nil
	}
	keys, err := jwt.ParseKeys([]byte(spec.JWKS))
	if err == nil {
		_, err = keys.Text()
	}
	if err != nil {
		return fmt.Errorf("spec.jwks: %w", err)
	}
	return nil
}

// complete adds kind, name and set from outside the document, and reports the first that contradicts it.
func (t documentText) complete(fields map[string]any) *Fault {
	if kind, given := fields["kind"]; given && kind != string(t.kind) {
		return &Fault{Location: t.at + ".kind", Message: "is not " + string(t.kind), Remedy: "omit it, or use the path for that kind"}
	}
	if name, given := fields["name"].(string); given && t.name != "" && name != t.name {
		return &Fault{Location: t.at + ".name", Message: fmt.Sprintf("%q does not match the name in the path, %q", clip(name), t.name), Remedy: "omit it, or use the matching path"}
	} else if _, given := fields["name"]; !given {
		fields["name"] = t.name
	}
	labels, given := fields["labels"].(map[string]any)
	if _, other := fields["labels"]; t.set == "" || other && !given {
		return nil
	}
	if other, labelled := labels[policy.SetLabel].(string); labelled && other != t.set {
		return &Fault{
			Location: t.at + ".labels." + policy.SetLabel, Message: fmt.Sprintf("the policy belongs to set %q, not %q", clip(other), t.set),
			Remedy: "remove the label, or apply the policy with its own set",
		}
	}
	if !given {
		labels = map[string]any{}
		fields["labels"] = labels
	}
	labels[policy.SetLabel] = t.set
	return nil
}

// schemaFaults validates a document against its schema: what the API's description forbids is refused, even if the parser takes it.
func (s *service) schemaFaults(at string, kind policy.Kind, fields map[string]any) []*Fault {
	path, found := huma.NewPathBuffer(nil, 0), huma.ValidateResult{}
	path.Push(at)
	huma.Validate(s.schemas, s.schemas.SchemaFromRef(schemaPrefix+schemaOfKind(kind)), path, huma.ModeWriteToServer, fields, &found)
	var faults []*Fault
	for _, err := range found.Errors {
		f := asFault(err)
		faults = append(faults, &f)
	}
	return faults
}

// withKind adds the kind to a document of the audit log, so that it can be applied as it is shown. Other objects stay as they are.
func withKind(kind string, object json.RawMessage) json.RawMessage {
	fields, ok := bytes.CutPrefix(object, []byte("{"))
	if !ok || !policy.Kind(kind).Known() || bytes.HasPrefix(fields, []byte(`"kind":`)) {
		return object
	}
	return slices.Concat([]byte(`{"kind":"`+kind+`",`), fields)
}

// verbOn returns the right that changing a document takes.
func verbOn(kind policy.Kind) access.Verb {
	if kind.Descriptor().AdminOnly {
		return access.Administer
	}
	return access.WritePolicy
}

// heldOrAll returns the stored document, if any, and the namespaces that it affects: all if it cannot be read here.
func heldOrAll(v *state.View, ref model.Ref) (policy.Document, []string) {
	held, err := v.Policy(ref)
	if err != nil {
		return policy.Document{}, []string{policy.Any}
	}
	return held, held.Affects()
}

// refuseDocument returns the 422 answer to documents with faults.
func refuseDocument(faults []*Fault) error {
	slices.SortStableFunc(faults, func(a, b *Fault) int { return strings.Compare(a.Location, b.Location) })
	return unprocessable(faults...)
}

// missing returns the 404 answer about an object that does not exist.
func missing(kind, name string) error {
	return newProblem(http.StatusNotFound, fmt.Sprintf("there is no %s %.80q", kind, name))
}
