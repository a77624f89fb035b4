package helm

import (
	"testing"
)

func TestImagesAreTakenApart(t *testing.T) {
	for image, want := range map[string]string{
		"hanse":                        "hanse latest ",
		"r.example.org:5000/x/hanse":   "r.example.org:5000/x/hanse latest ",
		"r.example.org:5000/hanse:1":   "r.example.org:5000/hanse 1 ",
		"hanse@sha256:12":              "hanse latest sha256:12",
		"r.example.org/h:1@sha256:abc": "r.example.org/h 1 sha256:abc",
	} {
		values := map[string]any{}
		SetImage(values, image, "image")
		got := values["image"].(map[string]any)
		if text := got["repository"].(string) + " " + got["tag"].(string) + " " + got["digest"].(string); text != want {
			t.Errorf("%s: %q", image, text)
		}
	}
}
