# For kube-bench, in place of the config.yaml of the benchmark's version (such as cfg/cis-1.11/config.yaml).
# CIS 1.1.1 to 1.1.6 ask for the modes of manifests, and on a host of Slipway these components are units of systemd.
master:
  apiserver: { confs: [/etc/systemd/system/kube-apiserver.service] }
  controllermanager: { confs: [/etc/systemd/system/kube-controller-manager.service] }
  scheduler: { confs: [/etc/systemd/system/kube-scheduler.service] }
