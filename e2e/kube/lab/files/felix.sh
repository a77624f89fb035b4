# Runs Calico's Felix in a mount namespace of its own, in which it can change its node but not the machine.
set -eu
calico=$1

# Only the sysctls of the node's network namespace stay writable, and no kernel module is loaded.
mount --bind /proc/sys/net /proc/sys/net
mount --rbind /proc/sys /proc/sys
mount -o remount,bind,ro /proc/sys
if modprobe=$(command -v modprobe); then
  mount --bind /bin/false "$modprobe"
fi

# Felix's paths are fixed. Its eBPF programs are released with this bpffs, and attach only to the node's pods.
mkdir -p /run/calico/cgroup /run/calico/lib/calico
ln -s "$calico/bpf" /run/calico/lib/calico/bpf
mount -t overlay -o lowerdir=/run/calico/lib:/usr/lib overlay /usr/lib
mount -t tmpfs tmpfs /var/lib
mount -t bpf bpf /sys/fs/bpf
pods=/sys/fs/cgroup/k8s.io
[ -d $pods ] || pods=/sys/fs/cgroup/unified/k8s.io
mount --bind $pods /run/calico/cgroup

# By default, Felix reports to its maker, changes machine-wide sysctls and redirects the metadata address.
export FELIX_USAGEREPORTINGENABLED=false FELIX_METADATAADDR=none
export FELIX_BPFDISABLEUNPRIVILEGED=false FELIX_BPFJITHARDENING=Strict

export DATASTORE_TYPE=kubernetes FELIX_DATASTORETYPE=kubernetes USE_POD_CIDR=true
export FELIX_LOGFILEPATH=none FELIX_LOGSEVERITYSYS=none

# Felix exits with 129 to apply a changed configuration.
until "$calico/calico-felix" --config-file=/dev/null; do
  [ $? = 129 ]
done
