//go:build !linux

package keeper

import "errors"

func makePipe(string) error { return errors.ErrUnsupported }
