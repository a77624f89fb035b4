package process

import (
	"log/slog"
	"syscall"
)

// FewFiles is the limit of open files below which a role warns.
const FewFiles = 8192

// MoreFilesHint is the advice on how to raise the limit of open files.
const MoreFilesHint = "Raise the hard limit of open files: LimitNOFILE= in a systemd unit, --ulimit nofile= for a container, ulimit -Hn in a shell"

// OpenFileLimit returns the number of files that this process, and each of its children, may open. It is the hard limit: Go's programs and Envoy
// raise the soft one themselves.
func OpenFileLimit() uint64 {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return FewFiles
	}
	return limit.Max
}

// WarnOfFewFiles logs a warning if the limit of open files is too low for an agent or a node with many connections.
func WarnOfFewFiles(logger *slog.Logger) {
	if files := OpenFileLimit(); files < FewFiles {
		logger.Warn("the limit of open files is low: further connections fail once it is reached, and so may writes to disk. "+MoreFilesHint, "files",
			files)
	}
}
