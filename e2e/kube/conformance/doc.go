// Package conformance owns the settings of Gateway API's conformance suite. It is a module of its own, so that Hanse does not depend on the suite's libraries.
package conformance
